/** Asks the test runner which test is calling, and when it gives that test up. No runner documents this. */

import { createHook, executionAsyncResource } from 'node:async_hooks'
import { createHash } from 'node:crypto'
import { createRequire } from 'node:module'
import vm from 'node:vm'
import { quoteIfNeeded } from '../../../stack/base/text/shell.ts'
import { CODE_URL } from '../../../stack/host/package-path.ts'
import { vitestState } from '../internals.ts'
import type { Untyped } from '../patches.ts'
import { shown } from '../report.ts'
import { testGlobal } from './context.ts'

interface RunnerTest {
  readonly runner: string
  readonly file?: string | undefined
  /** The runner's option that selects tests by a pattern, and the test's name. */
  readonly filter?: readonly [option: string, name: string] | undefined
  readonly id?: string | undefined
  readonly signal?: AbortSignal | undefined
  /** The runner's time-out, in real ms. */
  readonly timeoutMs?: number | undefined
}

export interface CallingTest extends Pick<RunnerTest, 'signal' | 'timeoutMs'> {
  readonly id: string
  readonly command: string
}

/** Vitest's own record of the test is not reliable among concurrent tests. */
function vitestTest(): RunnerTest | undefined {
  if (!vitestState()) return undefined
  const { current, filepath: file } = vitestState()
  const runner = 'npx vitest run'
  if (current?.type !== 'test' || current.concurrent) return { runner, file }
  const { name, id, context, timeout } = current
  return { runner, file, filter: ['-t', name], id, signal: context?.signal, timeoutMs: timeout }
}

const jestTestsIn = (block: Untyped): Untyped[] => block.children?.flatMap(jestTestsIn) ?? [block]
const jestNameOf = ({ parent, name }: Untyped): string =>
  parent.parent ? `${jestNameOf(parent)} ${name}` : name

/** Jest has no signal. At a time-out it adds an error to a list of the test. */
function signalOfErrors(lists: readonly unknown[][]): AbortSignal {
  const controller = new AbortController()
  for (const list of lists) {
    const { push } = list
    const value = (...errors: unknown[]): number => {
      controller.abort(new Error('Jest gave the test up'))
      return push.apply(list, errors)
    }
    Object.defineProperty(list, 'push', { value, configurable: true })
  }
  return controller.signal
}

const jestSignals = new WeakMap<object, AbortSignal>()

function jestTest(): RunnerTest | undefined {
  const global = testGlobal()
  const key = Object.getOwnPropertySymbols(global).find(one => one.description === 'JEST_STATE_SYMBOL')
  if (key === undefined) return undefined
  const { currentlyRunningTest, rootDescribeBlock, testTimeout, unhandledErrors } = global[key]
  const { testPath, currentConcurrentTestName } = global[Symbol.for('$$jest-matchers-object')].state
  const name = currentConcurrentTestName?.()
  const all = jestTestsIn(rootDescribeBlock)
  const test =
    [currentlyRunningTest, ...all].find(one => one && jestNameOf(one) === name) ?? currentlyRunningTest
  // The error of a `beforeAll` goes to its tests, and that of an `afterAll` to the file.
  const lists = test ? [test.errors] : [unhandledErrors, ...all.map(({ errors }) => errors)]
  if (jestSignals.get(lists[0])?.aborted !== false || !test) jestSignals.set(lists[0], signalOfErrors(lists))
  return {
    runner: `${vm.SourceTextModule ? 'NODE_OPTIONS=--experimental-vm-modules ' : ''}npx jest`,
    file: testPath,
    filter: test ? ['-t', jestNameOf(test)] : undefined,
    id: test && jestNameOf(test),
    signal: jestSignals.get(lists[0]),
    timeoutMs: test?.timeout ?? testTimeout,
  }
}

/** @returns a function that describes mocha's running test, if this process is one of mocha */
function followMocha(): (() => RunnerTest) | undefined {
  const { cache } = createRequire(CODE_URL)
  const path = Object.keys(cache).find(one => /[/\\]lib[/\\]mocha\.c?js$/.test(one))
  const prototype = path && cache[path]!.exports.Runnable?.prototype
  if (!prototype?._timeoutError) return undefined
  const { run, _timeoutError: timeoutError } = prototype
  let running: Untyped
  let controller = new AbortController()
  prototype.run = function (...args: unknown[]) {
    running = this
    controller = new AbortController()
    return run.apply(this, args)
  }
  prototype._timeoutError = function (...args: unknown[]) {
    const error = timeoutError.apply(this, args)
    controller.abort(error)
    return error
  }
  return () => {
    const name = running?.type === 'test' ? running.fullTitle() : undefined
    return {
      runner: 'npx mocha',
      // A test that imports this package itself has begun unseen.
      file: running?.file ?? running?.parent?.file ?? '.',
      filter: name && ['-g', name],
      id: name,
      signal: controller.signal,
      timeoutMs: running?.timeout(),
    }
  }
}

const NODE_TEST = Symbol('test')

/** A test of node:test is an asynchronous resource. This hands it on to all resources that its code makes. */
function followNodeTests(): () => RunnerTest {
  const isUnderRunner = Boolean(process.env['NODE_TEST_CONTEXT'])
  const current = (): Untyped => (executionAsyncResource() as Untyped)[NODE_TEST]
  const init = (_id: number, type: string, _trigger: number, resource: Untyped): void =>
    void Reflect.set(resource, NODE_TEST, type === 'Test' ? resource : current())
  if (isUnderRunner || (process as Untyped).moduleLoadList.includes('NativeModule test'))
    createHook({ init }).enable()
  return () => {
    const { signal, timeout } = current()?.endTime ? {} : (current() ?? {})
    return { runner: isUnderRunner ? 'node --test' : 'node', signal, timeoutMs: timeout }
  }
}

/** Returns the runner's option for its configuration. A worker lacks the arguments, but knows the script of npm. */
function configOption(runner: string): string {
  const name = /jest|vitest|mocha/.exec(runner)?.[0]
  if (name === undefined) return ''
  const commands = (process.env['npm_lifecycle_script'] ?? '')
    .split(/[&|;]/)
    .filter(one => one.includes(name))
  const line = [...process.argv.map(quoteIfNeeded), commands.length === 1 ? commands[0] : ''].join(' ')
  const option = name === 'mocha' ? '--config' : '--config|-c'
  const value = new RegExp(` (?:${option})[ =]('[^']*'|"[^"]*"|\\S+)`).exec(line)?.[1]
  return value ? ` --config ${value}` : ''
}

/** Must be called before the runner starts its tests. @returns a function that describes the calling test */
export function followTests(): (body: unknown) => CallingTest {
  const otherTest = followMocha() ?? followNodeTests()
  return body => {
    const test = vitestTest() ?? jestTest() ?? otherTest()
    const { runner, filter, signal, timeoutMs } = test
    const file = shown(test.file ?? process.argv[1] ?? '.')
    const selection = filter
      ? ` ${filter[0]} ${quoteIfNeeded(filter[1].replace(/[$()*+.?[\\\]^{|}]/g, '\\$&'))}`
      : ''
    const hash = createHash('sha256').update(`${file} ${test.id ?? body}`)
    const id = `test-${hash.digest('hex').slice(0, 8)}`
    const command =
      runner === 'node'
        ? [
            runner,
            ...process.execArgv.map(quoteIfNeeded),
            file,
            ...process.argv.slice(2).map(quoteIfNeeded),
          ].join(' ')
        : `${runner}${configOption(runner)} ${file}${selection}`
    return { id, command, signal, timeoutMs }
  }
}
