/** The process in which a student's code runs. Arguments: the part, and the path of the student's file. */
import { spawnSync } from 'node:child_process'
import { realpathSync } from 'node:fs'
import Module, { type RegisterHooksOptions } from 'node:module'
import { fileURLToPath, pathToFileURL } from 'node:url'
import { Worker } from 'node:worker_threads'
import { readTextFile } from '../../../../stack/host/file/text-file.ts'
import { loadMaterial } from './material.ts'
import { findPart, partFile } from './parts.ts'
import { type CheckFailure, type CheckReport, EXERCISE_QUERY, LOADS, toCheckFailure } from './verdict.ts'

/** Node's module hooks for a student's file. */
const exerciseHooks: RegisterHooksOptions = {
  /** `putnext/…` is always this package, also if the student's folder has another: the checks use this one's classes. */
  resolve: (name, context, next) =>
    next(name, /^putnext(\/|$)/.test(name) ? { ...context, parentURL: import.meta.url } : context),

  /** Reads the exercise in any encoding that an editor saves. */
  load(url, context, next) {
    if (!url.endsWith(EXERCISE_QUERY)) return next(url, context)
    return { format: 'module', source: readTextFile(fileURLToPath(url)), shortCircuit: true }
  },
}

const [partName = '', file = ''] = process.argv.slice(2)
const part = findPart(partName)
const realFile = realpathSync(file)

// The command may be killed while the student's code loops. Only another thread can notice that.
const END_WITH_COMMAND = `setInterval(() => {
  try { process.kill(${process.ppid}, 0) } catch { process.kill(process.pid, 'SIGKILL') }
}, 200)`
new Worker(END_WITH_COMMAND, { eval: true }).unref()

/** Fails the check that runs. */
let interrupt: (error: unknown) => void = () => {}

// Code that is written to run under a supervisor sends it messages, which are no reports.
const send = process.send!.bind(process)
delete process.send

function report(message: CheckReport): Promise<unknown> {
  return new Promise(resolve => send(message, resolve))
}

const describeError = (error: unknown): CheckFailure => toCheckFailure(error, realFile)

/** @returns true if the sentence holds */
async function runCheck(sentence: string, check: () => unknown, describe = describeError): Promise<boolean> {
  await report({ begins: sentence })
  const failure = await new Promise((resolve, reject) => {
    interrupt = reject
    Promise.resolve().then(check).then(resolve, reject)
  }).then(() => null, describe)
  await report({ verdict: { sentence, failure } })
  return failure === null
}

/** A failed `import` does not say where the syntax is wrong; `node --check` does. */
function describeLoadError(error: unknown): CheckFailure {
  const failure = describeError(error)
  if (failure.line !== undefined || !(error instanceof SyntaxError)) return failure
  const options = { input: readTextFile(file), encoding: 'utf8' } as const
  const { stderr } = spawnSync(process.execPath, ['--input-type=module', '--check'], options)
  const line = /^\[stdin\]:(\d+)/m.exec(stderr)?.[1]
  return line === undefined ? failure : { ...failure, line: Number(line) }
}

process.on('uncaughtException', error => interrupt(error))
process.on('unhandledRejection', error => interrupt(error))
process.on('beforeExit', () => interrupt(new Error('it waits for a promise that never settles')))

const { checks } = await loadMaterial(part)
const exported = Object.keys(await import(pathToFileURL(partFile(part, 'exercise.mjs')).href))

Module.registerHooks(exerciseHooks)

let exercise: object = {}
const load = async (): Promise<void> => {
  exercise = await import(pathToFileURL(file).href + EXERCISE_QUERY)
  const missing = exported.filter(name => !(name in exercise))
  if (missing.length > 0) throw new Error(`it must export ${missing.join(', ')}: change only the hole`)
}
if (await runCheck(LOADS, load, describeLoadError))
  for (const [sentence, check] of Object.entries(checks)) await runCheck(sentence, () => check(exercise))
await report('done')
// The student's timers and sockets may still be open.
process.exit(0)
