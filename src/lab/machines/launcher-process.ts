/** The launcher's process, from claiming the lab's name to removing its files. It talks to `lab up` on its streams. */

import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { writeSync } from 'node:fs'
import type { Writable } from 'node:stream'
import { isDeepStrictEqual } from 'node:util'
import type { Features } from '../../node/features.ts'
import { StackError } from '../../stack/base/errors.ts'
import { errorSummary, serializeError } from '../../stack/base/serialized-error.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { tryShim } from '../../stack/host/shim.ts'
import { launchNote } from '../netns/launched-lab.ts'
import { removeLab } from '../netns/remove.ts'
import { alreadyUp } from '../netns/up.ts'
import { JOURNAL_VERSION, readSummary } from '../state/journal.ts'
import { LabDirectory } from '../state/lab-directory.ts'
import { noteEnd, removeEndNote } from '../state/launcher-state.ts'
import { isAlive, recordOf } from '../state/marks.ts'
import { type LaunchPlan, type LaunchResult, TERMINAL_FD } from './launch.ts'
import { Launcher } from './launcher.ts'
import { readMessages, send, type TaskReply } from './messages.ts'

/** Runs its arguments if its input closes without a line, as it does when the launcher is killed. */
const WATCHDOG = 'trap "" HUP INT TERM; read -r line || exec "$@"'

const FILES_CHECK_MS = 2_000

const reply = (message: TaskReply<LaunchResult>): void => void send(process.stdout, message)
const report = (text: string): void => reply({ say: text })

/** Leaves the reason for later commands, and shows it on the terminal of `lab up` if that is still open. */
function reportEnd(directory: LabDirectory, reason: string): void {
  try {
    writeSync(TERMINAL_FD, `\nputnext: ${noteEnd(directory, reason)}\n`)
  } catch {
    // The terminal or the state directory is gone. The lab must end all the same.
  }
}

/** The watchdog's work. Each agent has seen its input close, and ends by itself. */
export async function cleanUpAfterLauncher(features: Features, lab: string): Promise<void> {
  const directory = new LabDirectory(lab)
  if (launchNote(directory).read()?.watchdog.pid !== process.pid) return
  reportEnd(directory, 'its launcher was killed')
  await removeLab(features, directory, null).catch((error: Error) => reportEnd(directory, error.message))
}

/** @returns the watchdog's input */
function startWatchdog(directory: LabDirectory, plan: LaunchPlan): Writable {
  const cleanUp = [process.execPath, compiledFile('lab/launcher.js'), directory.lab]
  const { pid, stdin } = spawn('sh', ['-c', WATCHDOG, 'sh', ...cleanUp], {
    detached: true,
    stdio: ['pipe', 'ignore', 'ignore', TERMINAL_FD],
  })
  launchNote(directory).write({ plan, watchdog: recordOf(pid!)!, releases: [] })
  return stdin!.on('error', () => {})
}

/** @returns false if this very lab is up already */
async function claim(
  features: Features,
  directory: LabDirectory,
  plan: LaunchPlan,
  id: string,
): Promise<boolean> {
  const self = recordOf(process.pid)!
  while (
    !directory.claim({ kind: 'lab', version: JOURNAL_VERSION, name: directory.lab, id, ...self }, self)
  ) {
    const { up, owner } = readSummary(directory.journal)
    if (up && isAlive(owner!) && isDeepStrictEqual(launchNote(directory).read()?.plan, plan)) return false
    await alreadyUp(features, directory, plan.topology, { shim: tryShim(), say: report })
  }
  removeEndNote(directory)
  return true
}

async function holdLab(
  features: Features,
  plan: LaunchPlan,
  lifetime: AbortController,
  commandExited: Promise<unknown>,
): Promise<void> {
  const directory = new LabDirectory(plan.topology.name)
  const id = randomBytes(8).toString('hex')
  const ended = once(lifetime.signal, 'abort').then(() => Promise.reject(lifetime.signal.reason))
  ended.catch(() => {})
  if (!(await claim(features, directory, plan, id)))
    return reply({ result: { result: 'already', roundTrips: [], grants: [] } })
  const watchdog = startWatchdog(directory, plan)
  const launcher = new Launcher(features, plan, directory, lifetime, report)
  // No command can reach a lab without its files. A logout removes them if they are in XDG_RUNTIME_DIR.
  setInterval(
    () => directory.exists || lifetime.abort(requestedStop('its files were removed')),
    FILES_CHECK_MS,
  )
  let isUp = false
  void commandExited.then(() => isUp || lifetime.abort(requestedStop('"lab up" has ended')))
  try {
    const result = await Promise.race([launcher.bringUp(id), ended])
    isUp = true
    reply({ result })
    await ended
  } catch (error) {
    lifetime.abort(error)
    const { code, message } = errorSummary(error)
    if (isUp && code !== 'ERR_CONN_ABORTED') {
      await launcher.copyLastLogs()
      reportEnd(directory, message)
    }
    report('rolling back')
    await launcher.stop()
    await removeLab(features, directory, null, report).catch((failure: Error) => {
      report(failure.message)
      reportEnd(directory, failure.message)
    })
    watchdog.end('\n')
    throw error
  }
}

/** An end that the user has asked for, and that needs no note. */
const requestedStop = (reason: string): StackError => new StackError('ERR_CONN_ABORTED', reason)

/** Reads the plan from the standard input. If that input closes before the lab is up, the lab is removed again. */
export async function runLauncher(features: Features): Promise<void> {
  const lifetime = new AbortController()
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {})
  process.on('uncaughtException', error => lifetime.abort(error))
  process.on('SIGINT', () => lifetime.abort(requestedStop('the lab was taken down')))
  for (const signal of ['SIGTERM', 'SIGHUP', 'SIGUSR1', 'SIGUSR2'])
    process.on(signal, () => lifetime.abort(new StackError('ERR_HOST', `its launcher got ${signal}`)))
  const messages = readMessages<LaunchPlan>(process.stdin)
  const { value: plan } = await messages.next()
  if (plan !== undefined)
    await holdLab(features, plan, lifetime, messages.next()).catch((error: unknown) =>
      reply({ error: serializeError(error) }),
    )
  await new Promise(resolve => process.stdout.write('', resolve))
}
