/** Starts, updates and reads a lab's cable process (`../cable/main.ts`). It runs from the first link that needs it. */

import { dirname, join, resolve } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { isDeepStrictEqual } from 'node:util'
import { ControlClient } from '../../node/control/client.ts'
import type { Counters } from '../../stack/base/counters.ts'
import { StackError } from '../../stack/base/errors.ts'
import { tunCause } from '../../stack/host/namespace-failure.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { TUN_PATH } from '../../stack/host/privilege.ts'
import { isListening } from '../../stack/host/socket-file.ts'
import { impairedNow, needsCable } from '../file/impairments.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { endProcesses, isAlive, signalProcess, spawnHelper } from '../state/marks.ts'
import { isHere } from '../topology/placement.ts'
import { FABRIC, type LabLink } from '../topology/topology.ts'
import { logTail } from './node-process.ts'
import type { RunningLab } from './running-lab.ts'
import { startFailure } from './start-failure.ts'
import { trafficFaults } from './traffic-journal.ts'
import { saveVerdict } from './verdicts.ts'

/** Longest wait for the start and for an update, and for a reading, in ms. */
const [UPDATE_MS, READ_MS] = [60_000, 2_000]
/** Further time for each end of a link, in ms: the kernel pauses for each device and filter. */
const END_MS = 1_000
const POLL_MS = 20

/** The state of one direction in the cable. */
export interface CableReading {
  /** The sender, and its interface. */
  readonly node: string
  readonly link: string
  /** Packets lost since the cable started. */
  readonly lost: number
  /** Bytes that wait or are on their way. */
  readonly queued: number
  /** The description of its `impair`, whose side is `out`; null if it has none. */
  readonly impair: unknown
  readonly counters?: Readonly<Counters>
  /** The flows at its queue, as in a `RateQueueEntry`; only if the request was for {@link WITH_FLOWS}. */
  readonly flows?: readonly number[]
}

export type CableRequest =
  { readonly link: LabLink | null } | { readonly restartTrace: string; readonly senders: readonly string[] }

export const cableSocket = ({ path }: LabDirectory): string => join(path, `${FABRIC}.cable`)

/** The path of a watcher's request, which makes the cable count flows for a while. */
export const WITH_FLOWS = '/flows'

/** @returns nothing unless a cable process answers */
export const queryCable = (directory: LabDirectory, path = '/'): Promise<CableReading[]> =>
  new ControlClient(cableSocket(directory), READ_MS).json<CableReading[]>('GET', path).catch(() => [])

/** `dead`: links need the cable process, and carry nothing without it. */
export function cableState(lab: RunningLab): 'unused' | 'running' | 'dead' {
  const { cable, faults } = lab.summary()
  if (cable !== null && isAlive(cable)) return 'running'
  const isOfHost = ({ node }: { node: string }): boolean =>
    isHere(lab.topology, node) && lab.node(node).kind === 'linux'
  if (trafficFaults(lab.topology, faults).some(isOfHost)) return 'dead'
  return lab.topology.links.some(link => needsCable(lab.topology, impairedNow(link, faults)))
    ? 'dead'
    : 'unused'
}

/**
 * Makes the cable match the lab's file and journal. Starts its process if that is needed and does not run.
 * @param link - the only link that has changed, with values that the journal does not have yet
 */
export async function updateCable(lab: RunningLab, link: LabLink | null = null): Promise<void> {
  const { cable } = lab.summary()
  if (cable === null && cableState(lab) === 'unused' && !(link && needsCable(lab.topology, link))) return
  if (cable !== null && !(isAlive(cable) && isDeepStrictEqual(cable.code, lab.topology.code))) {
    await saveVerdict(lab, FABRIC)
    await endProcesses(() => [cable].filter(isAlive))
  }
  const ends = lab.topology.links.flatMap(({ ends }) => ends).length
  const client = new ControlClient(cableSocket(lab.directory), UPDATE_MS + ends * END_MS)
  const starts = cableState(lab) !== 'running'
  if (starts) await startCable(lab)
  if (starts && link !== null) await client.json('POST', '/', { link: null })
  await client.json('POST', '/', { link })
}

/** Starts the trace of a link anew, for the frames of these nodes. */
export async function restartCableTrace(
  lab: RunningLab,
  link: string,
  senders: readonly string[],
): Promise<void> {
  const request: CableRequest = { restartTrace: link, senders }
  await new ControlClient(cableSocket(lab.directory), UPDATE_MS).json('POST', '/', request)
}

async function startCable(lab: RunningLab): Promise<void> {
  // A lab of kernel hosts starts without the TUN device, and a fault may be the first to need it.
  const cause = tunCause('lab')
  if (cause !== null)
    throw new StackError('ERR_PERMISSION', `cannot impair a link: ${TUN_PATH} does not open: ${cause[0]}`, {
      hint: cause[1],
    })
  const { directory, name, site } = lab
  const end = performance.now() + UPDATE_MS
  // A dying cable process still holds the socket, and so does one that another command is starting.
  for (; performance.now() < end && (await isListening(cableSocket(directory))); await delay(POLL_MS))
    if (cableState(lab) === 'running') return
  const args = [compiledFile('lab/cable.js'), name, resolve(dirname(directory.path))]
  const child = spawnHelper(site.mark, args, directory.log(FABRIC))
  for (; cableState(lab) !== 'running'; await delay(POLL_MS)) {
    const mayCome = child.ended() === null || (await isListening(cableSocket(directory)))
    if (mayCome && performance.now() < end) continue
    if (child.record !== null) signalProcess(child.record, 'SIGKILL')
    throw startFailure(`the cable process of ${name}`, logTail(directory, FABRIC), mayCome ? UPDATE_MS : null)
  }
}
