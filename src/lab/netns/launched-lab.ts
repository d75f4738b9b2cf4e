/** The notes of a lab that was started with `lab up --on`, and its steps of `removeLab`, which do nothing for another lab. */
import { execFile } from 'node:child_process'
import { setTimeout as delay } from 'node:timers/promises'
import { promisify } from 'node:util'
import { StackError } from '../../stack/base/errors.ts'
import { quoteIfNeeded } from '../../stack/base/text/shell.ts'
import type { ProcessRecord } from '../state/journal.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { isAlive, signalProcess } from '../state/marks.ts'
import { LabNote } from './router-state.ts'

/** Longest time for one command that gives machines back, in ms. */
const RELEASE_MS = 120_000
/** Longest time for the launcher to end its lab, in ms. */
const END_MS = RELEASE_MS + 30_000
const POLL_MS = 20

interface LaunchRecord {
  /** The settings of `lab up`, with which a second one compares its own. */
  readonly plan: unknown
  /** The process that removes the lab if the launcher is killed. */
  readonly watchdog: ProcessRecord
  /** The engine's commands that give the machines back. */
  readonly releases: readonly (readonly string[])[]
}

export const launchNote = (directory: LabDirectory): LabNote<LaunchRecord> => new LabNote(directory, 'launch')

/** The address and UDP port at which a machine gets its frames, and the CPUs that the lab may use there. */
export interface MachineGrant {
  readonly address: string
  readonly port: number
  readonly cpus: number
}

/** Only the share of a machine has this note. */
export const machineNote = (directory: LabDirectory): LabNote<MachineGrant> =>
  new LabNote(directory, 'machine')

export function addRelease(directory: LabDirectory, command: readonly string[]): void {
  const record = launchNote(directory).read()!
  launchNote(directory).write({ ...record, releases: [...record.releases, command] })
}

/** Lets the launcher, or else its watchdog, remove the lab. @throws StackError `ERR_BUSY` if that takes too long */
export async function endLauncher(directory: LabDirectory, launcher: ProcessRecord | null): Promise<void> {
  const watchdog = launchNote(directory).read()?.watchdog
  if (watchdog === undefined || launcher === null || [launcher.pid, watchdog.pid].includes(process.pid))
    return
  signalProcess(launcher, 'SIGINT')
  signalProcess(launcher, 'SIGCONT')
  const deadline = performance.now() + END_MS
  for (const record of [launcher, watchdog])
    while (isAlive(record)) {
      if (performance.now() > deadline)
        throw new StackError('ERR_BUSY', `process ${record.pid} is still removing the lab ${directory.lab}`, {
          hint: 'kill that process, and try again',
        })
      await delay(POLL_MS)
    }
}

/** Runs the engine's commands that give the machines back. @returns an error if one of them failed */
export async function releaseMachines(directory: LabDirectory): Promise<StackError | undefined> {
  let failure: StackError | undefined
  for (const command of launchNote(directory).read()?.releases ?? [])
    await promisify(execFile)(command[0]!, command.slice(1), { timeout: RELEASE_MS }).catch(error => {
      const reason = error.stderr?.trim() || error.message
      const words = command.map(quoteIfNeeded).join(' ')
      const message = `the machines of ${directory.lab} were not given back (${reason}); run this yourself: ${words}`
      failure = new StackError('ERR_HOST', message)
    })
  return failure
}
