/** Starts, updates and reads the relay (`../tunnel/main.ts`), which carries the links that lead to other machines. */
import { spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { ControlClient } from '../../node/control/client.ts'
import { parseAddress } from '../../stack/base/address/address.ts'
import type { Counters } from '../../stack/base/counters.ts'
import { StackError } from '../../stack/base/errors.ts'
import type { Deviation } from '../../stack/base/verdict.ts'
import { orThrow } from '../../stack/host/host-error.ts'
import { compiledFile } from '../../stack/host/package-path.ts'
import { withholdDescriptors } from '../../stack/host/process/processes.ts'
import type { Shim } from '../../stack/host/shim.ts'
import { openUdp } from '../../stack/host/udp.ts'
import type { LabDirectory } from '../state/lab-directory.ts'
import { MARK_VARIABLE } from '../state/marks.ts'
import { remoteMachines } from '../topology/placement.ts'
import { FABRIC } from '../topology/topology.ts'
import { logTail } from './node-process.ts'
import type { RunningLab } from './running-lab.ts'

/** Longest wait for the relay, and the further time for each link of the lab, in ms. */
const [ANSWER_MS, LINK_MS] = [60_000, 1_000]
const PROBE_MS = 10_000
const KEY_BYTES = 32
/** Name of the relay's log. No node can have it. */
const LOG = `${FABRIC}.relay`
/** Number of the UDP socket in the relay's process. */
const RELAY_FD = 3

export interface RelaySettings {
  /** The socket from {@link openTunnelSocket}. */
  readonly fd: number
  /** The lab's key: 32 random bytes, the same on all machines. */
  readonly key: Uint8Array
  /** The IP address and UDP port of each machine, by index. */
  readonly peers: readonly { readonly address: string; readonly port: number }[]
  /** The relay ends if a machine that has sent before sends nothing for this long, in ms. By default it goes on. */
  readonly silenceMs?: number
}

export interface MachineRoundTrip {
  readonly machine: number
  readonly roundTripMs: number
}

/** The counters of one tunnel, in frames. A GSO packet counts as one frame. */
export interface TunnelReading {
  readonly link: string
  /** The group of a partitioned segment; else 0. */
  readonly group: number
  readonly machine: number
  readonly sent: number
  readonly received: number
  /** Frames that the other machine sent and that did not arrive. It reports its count twice a second. */
  readonly lost: number
  /** Frames that this machine dropped instead of sending them, because its relay or its network was too slow. */
  readonly overflows: number
}

export interface RelayReading {
  /**
   * Datagrams and frames that the relay dropped, by reason, such as `wrong-key`, `replayed` and `unknown-tunnel`.
   *
   * `wrong-key` failed authentication. `malformed`, `wrong-version` and `unknown-machine` came from no relay of this
   * lab. `send-failed` and `write-failed` were refused by the UDP socket and by the link's device.
   */
  readonly dropped: Readonly<Counters>
  /** The datagrams from each other machine. */
  readonly datagrams: readonly {
    readonly machine: number
    readonly received: number
    readonly lost: number
  }[]
  readonly tunnels: readonly TunnelReading[]
  readonly deviations?: readonly Deviation[]
}

export const relaySocket = ({ path }: LabDirectory): string => join(path, `${FABRIC}.relay`)

const needsRelay = ({ topology }: RunningLab): boolean =>
  topology.machines !== undefined && topology.links.some(link => remoteMachines(topology, link).length > 0)

const requestTimeoutMs = ({ topology }: RunningLab): number => ANSWER_MS + topology.links.length * LINK_MS

const relayClient = (lab: RunningLab, extraMs = 0): ControlClient =>
  new ControlClient(relaySocket(lab.directory), requestTimeoutMs(lab) + extraMs)

/**
 * Opens a machine's UDP socket, for IPv4 and IPv6. The socket stays in this network namespace when a child inherits it.
 * @param port - 0 for any
 */
export function openTunnelSocket(shim: Shim, port: number): { fd: number; port: number } {
  const fd = orThrow(openUdp(shim, port), `listen on UDP port ${port}`, {
    EADDRINUSE: {
      code: 'ERR_ADDR_IN_USE',
      meaning: 'another program or lab uses it',
      hint: 'choose another port',
    },
    EACCES: { code: 'ERR_PERMISSION', meaning: 'a port below 1024 needs root', hint: 'choose a higher port' },
  })
  return { fd, port: shim.udpPort(fd) }
}

/**
 * Starts the relay, unless no link leaves this machine. The lab's links must exist.
 * @returns a promise that resolves with the reason when the relay has ended, which it also does with the lab
 */
export async function startRelay(
  lab: RunningLab,
  settings: RelaySettings,
): Promise<{ ended: Promise<StackError> }> {
  if (!needsRelay(lab)) return { ended: new Promise(() => {}) }
  const { directory, site, topology } = lab
  const { names, here } = topology.machines!
  const { fd, key, peers } = settings
  if (key.length !== KEY_BYTES) throw new StackError('ERR_BAD_ARGUMENT', `a lab's key has ${KEY_BYTES} bytes`)
  const unknown = names.find(
    (_, machine) => machine !== here && parseAddress(peers[machine]?.address ?? '') === null,
  )
  if (unknown !== undefined)
    throw new StackError('ERR_BAD_ADDRESS', `the machine ${unknown} has no IP address`)
  withholdDescriptors()
  const log = openSync(directory.log(LOG), 'a', 0o600)
  const child = spawn(
    process.execPath,
    [compiledFile('lab/relay.js'), lab.name, resolve(dirname(directory.path))],
    {
      detached: true,
      stdio: ['ignore', log, log, fd, 'ipc'],
      serialization: 'advanced',
      env: { ...process.env, [MARK_VARIABLE]: site.mark },
    },
  )
  closeSync(log)
  const ended = new Promise<StackError>(done => {
    const report = (reason: string): void => {
      const text = `the relay on the machine ${names[here!]} has ended (${reason})\n${logTail(directory, LOG)}`
      done(new StackError('ERR_HOST', text.trimEnd()))
    }
    child.on('error', ({ message }) => report(message))
    child.on('exit', (code, signal) => report(signal ?? `exit code ${code}`))
  })
  // The key travels over the IPC channel, where other processes cannot read it.
  child.send({ ...settings, fd: RELAY_FD } satisfies RelaySettings, () => {})
  const timer = setTimeout(() => child.kill('SIGKILL'), requestTimeoutMs(lab))
  const failure = await Promise.race([
    ended,
    new Promise<null>(done => child.once('message', () => done(null))),
  ])
  clearTimeout(timer)
  if (failure !== null) throw failure
  child.disconnect()
  child.unref()
  return { ended }
}

/** Opens the tunnels for the partition in the journal. The bridges of its groups must exist. */
export async function updateTunnels(lab: RunningLab): Promise<void> {
  if (needsRelay(lab)) await relayClient(lab).json('POST', '/update', {})
}

/**
 * Sends a frame of full size through each tunnel and back. The other machines' relays may start meanwhile.
 * @param timeoutMs - longest wait for one tunnel
 * @throws StackError `ERR_TIMED_OUT`, which names the two machines and their ports
 */
export async function probeTunnels(lab: RunningLab, timeoutMs = PROBE_MS): Promise<MachineRoundTrip[]> {
  return needsRelay(lab) ? await relayClient(lab, timeoutMs).json('POST', '/probe', { timeoutMs }) : []
}

/** @returns null if no link leaves this machine */
export async function readTunnels(lab: RunningLab): Promise<RelayReading | null> {
  return needsRelay(lab) ? await relayClient(lab).json('GET', '/') : null
}
