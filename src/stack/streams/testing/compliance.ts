/**
 * The rules that every module must follow on its stream, as cases that a test runner runs one by one. It depends on no
 * runner: `for (const { name, run } of moduleCompliance(() => hop)) it(name, run)`.
 */

import { assert } from '../../base/assert.ts'
import { StackError } from '../../base/errors.ts'
import { type Duration, seconds } from '../../base/time.ts'
import type { AnyModule, ModuleInfo } from '../module.ts'
import type { Bench, Check, ComplianceOptions } from './compliance-bench.ts'
import { controlCases } from './compliance-control.ts'
import { flowCases } from './compliance-flow.ts'
import { lifeCases } from './compliance-life.ts'
import { numberedPacket } from './packets.ts'
import { insertBetween, makeRig } from './probe.ts'
import { makeTestRuntime } from './runtime.ts'

/** One rule and its check. */
export interface ComplianceCase {
  readonly name: string
  /** Runs the check, and throws on a violation. */
  run(): void
}

/**
 * The cases that a module must pass.
 * @param makeInfo - the declaration; called for each case
 */
export function moduleCompliance(
  makeInfo: () => ModuleInfo<never> | AnyModule,
  options: ComplianceOptions = {},
): ComplianceCase[] {
  const checks = { ...flowCases, ...controlCases, ...lifeCases }
  const cases = Object.entries(checks).map(([name, check]) => ({
    name,
    run: () => runCheck(makeInfo() as AnyModule, options, check),
  }))
  for (const bad of options.bad ?? [])
    cases.push({
      name: `options ${JSON.stringify(bad)} are refused with ERR_BAD_CONFIG, and nothing changes`,
      run: () => runCheck(makeInfo() as AnyModule, options, bench => refuses(bench, bad)),
    })
  return cases
}

function runCheck(info: AnyModule, options: ComplianceOptions, check: Check): void {
  const test = makeTestRuntime({ arenaOptions: { sizeBytes: 16 * 1024 * 1024 } })
  const rig = makeRig(test)
  const message = options.message ?? numberedPacket
  const bench: Bench = {
    ...rig,
    info,
    queue: insertBetween(rig, info, options.open),
    options,
    transparent: options.transparent ?? true,
    message: index => message(test.arena, index),
    settle: () => test.advance(options.patience ?? (0 as Duration)),
  }
  check(bench)
  const faults = test.events.filter(({ level }) => level === 'error').map(({ text }) => text)
  assert(faults.length === 0, `the module failed: ${faults.join('; ')}`)
  assert(test.runtime.counters['module-faults'] === 0, 'the module failed')
  test.advance(options.patience ?? (0 as Duration))
  test.finish()
  assert(test.runtime.timers.pollAt() === null, 'a timer is still armed after the stream was closed')
  test.advance(seconds(60))
  test.arena.assertWhole()
}

function refuses({ stream, info, queue }: Bench, bad: unknown): void {
  const modules = stream.modules.join()
  const before = JSON.stringify(info.describe?.(queue.state))
  const attempts: (() => void)[] = [() => stream.push(info, bad)]
  if (info.configure !== undefined) attempts.push(() => info.configure!(queue, bad))
  for (const attempt of attempts) {
    let code = 'nothing'
    try {
      attempt()
    } catch (error) {
      if (!(error instanceof StackError)) throw error
      code = error.code
    }
    assert(code === 'ERR_BAD_CONFIG', `bad options were answered with ${code}`)
  }
  assert(stream.modules.join() === modules, 'a refused module stayed on the stream')
  assert(JSON.stringify(info.describe?.(queue.state)) === before, 'refused options changed the module')
}
