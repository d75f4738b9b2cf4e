/** Sets up the processes of each `bench copies` arm and collects their figures for a load. */

import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import type { EndOptions, EndUsage } from '../end/end-types.ts'
import type { SendMode } from '../end/message-program.ts'
import { readCalls } from '../end/meter.ts'
import {
  PORT_CHARGEN,
  PORT_DIGEST,
  PORT_DISCARD,
  PORT_ECHO,
  PORT_SINK,
  PORT_SOURCE,
} from '../end/services.ts'
import type { StackOptions } from '../end/stack.ts'
import type { WorkOptions } from '../end/work-program.ts'
import { type ArmProcess, during, type LoadTimes, loadTimeoutMs, TIMEOUT_MS } from '../harness/harness.ts'
import { ensurePair, RIGHT_KERNEL } from '../harness/network.ts'
import { atEnd, FAR, HOUR, NEAR, type PeerSite, runPeer } from '../harness/peers.ts'
import { EndProcess, PeerProcess } from '../harness/processes.ts'
import type { BenchSite } from '../harness/site.ts'
import { deviceSite, service, tunTcp } from '../tcp/tcp-arms.ts'
import type { UserArm } from './arm-file.ts'
import type { ArmIoModes } from './arm-format.ts'
import type {
  CopiesArmId,
  CopiesCheck,
  CopiesFigure,
  CopiesWork,
  InProcessArm,
  LinuxArm,
} from './copies-result.ts'
import { LINUX_WORK, STEPS } from './copies-steps.ts'

/**
 * A load lasts until it has delivered one of these amounts. Bytes in the send buffer are copied but not delivered, so
 * the copies per byte are right only for much more than a buffer.
 */
const MESSAGES_MIN = 512
const BYTES_MIN = 32 * 1024 * 1024

export type Figures = Readonly<Partial<Record<CopiesFigure, number>>>

/** How an arm moves bytes. */
export interface ArmTransfer {
  readonly parts: readonly ArmProcess[]
  /** The only message size this arm supports, in bytes. Default: any size. */
  readonly onlyBytes?: number
  /** Transfers known bytes; absent for an arm that is not verified. */
  readonly check?: () => Promise<CopiesCheck>
  send?(bytes: number, times: LoadTimes, way?: SendMode): Promise<Figures>
  pingpong?(times: LoadTimes): Promise<Figures>
  work?(load: CopiesWork, times: LoadTimes): Promise<Figures>
  /** The only kinds of work that it can do. */
  readonly onlyWork?: readonly string[]
  /** Makes new processes for the workloads, in which the profiler can count. */
  countable?(): ArmWorker
}

/** The processes that run an arm's workloads. */
export interface ArmWorker {
  readonly parts: readonly ArmProcess[]
  /** The part that has the stack. */
  readonly end: EndProcess
  readonly options: Omit<WorkOptions, keyof CopiesWork>
}

/** Resources shared by the arms of one run. */
export interface CopiesSite {
  /** Null without devices, in which case the arms use in-process wires and the loopback. */
  readonly site: BenchSite | null
  /** Directory for the sockets of IPC ports. */
  readonly directory: string
  /** Path of the workloads' file. */
  readonly file: string
  /** Reason why the C programs are unavailable, or null. */
  readonly noPeersReason: string | null
  /** For each arm, maps a service's usual port to its port on the loopback. */
  readonly ports: Readonly<Partial<Record<CopiesArmId, Readonly<Record<string, number>>>>>
}

/**
 * Computes a load's figures from the resource usage of the arm's processes.
 * @param all - usage per process; the first is the program, which supplies the byte count
 */
export function computeFigures(all: readonly EndUsage[]): Figures {
  const { bytes, seconds } = all[0]!
  // Late timers make each process's window slightly different, so scale them to one length.
  const sum = (of: (used: EndUsage) => number): number =>
    all.reduce((total, used) => total + (of(used) / used.seconds) * seconds, 0)
  const copied = (place: string): number => sum(used => used.copied[place] ?? 0) / bytes
  return {
    gbitPerSecond: (bytes * 8e-9) / seconds,
    cpuNsPerByte: (sum(used => used.cpuUs) * 1e3) / bytes,
    userNsPerByte: (sum(used => used.userUs) * 1e3) / bytes,
    heapBytesPerGb: (sum(used => used.heapBytes) / bytes) * 1e9,
    gcPausesPerGb: (sum(used => used.pauses) / bytes) * 1e9,
    gcPauseMaxMs: Math.max(...all.map(used => used.pauseMaxMs)),
    ...(all.some(used => Object.keys(used.copied).length > 0)
      ? {
          copiedStack: copied('stack'),
          copiedEdge: copied('edge'),
          copiedUser: copied('stack') + copied('edge') + copied('ipc'),
          copiedKernel: copied('kernel'),
          copiedIpc: copied('ipc'),
          copiedIpcKernel: copied('ipc-kernel'),
        }
      : {}),
    ...(all.every(used => (used.calls ?? used.packets) !== null)
      ? { syscallsPerMb: (sum(used => used.calls ?? used.packets!) / bytes) * 1e6 }
      : {}),
  }
}

/**
 * A transfer that our own program runs on request.
 * @param helpers - other processes whose resource usage counts
 * @param peers - processes that need the device
 */
function programTransfer(
  program: EndProcess,
  helpers: readonly EndProcess[],
  peers: readonly ArmProcess[],
  defaultMode: SendMode = 'messages',
): ArmTransfer {
  return {
    parts: [...helpers, program, ...peers],
    check: () => program.ask<CopiesCheck>({ ask: 'check' }, TIMEOUT_MS * 2),
    send: async (bytes, times, mode = defaultMode) => {
      const [window, limitMs] = during(times)
      const helperUsage = helpers.map(each => each.ask<EndUsage>({ ask: 'watch', ...window }, limitMs))
      // The windows of several processes must stay alike.
      const leastBytes = helpers.length === 0 ? Math.min(MESSAGES_MIN * bytes, BYTES_MIN) : 1
      const own = program.ask<EndUsage>(
        { ask: 'send', bytes, way: mode, leastBytes, drains: true, ...window },
        limitMs + TIMEOUT_MS,
      )
      return computeFigures(await Promise.all([own, ...helperUsage]))
    },
    pingpong: ({ signal: _, ...times }) => program.ask({ ask: 'pingpong', ...times }, loadTimeoutMs(times)),
  }
}

/** Node.js in place of the C programs, on the kernel's side of a device. */
const nodePeer = (peerSite: PeerSite): ArmProcess =>
  new EndProcess(atEnd(peerSite, 'near'), { program: { by: 'sockets', peer: FAR, isServer: true } })

/** Sets up the link: a wire, or a device with services on the kernel's side. */
function setUpLink(
  { site, noPeersReason }: CopiesSite,
  id: string,
): { peerSite: PeerSite | null; namespace: string | null; peers: ArmProcess[] } {
  if (site === null) return { peerSite: null, namespace: null, peers: [] }
  const peerSite = deviceSite(site, `copies${id}`)
  const makeService = (mode: string, port: number): PeerProcess =>
    service(atEnd(peerSite, 'near'), mode, NEAR, port)
  const peers =
    noPeersReason === null
      ? [
          makeService('sink', PORT_DISCARD),
          makeService('echo', PORT_ECHO),
          makeService('digest', PORT_DIGEST),
        ]
      : [nodePeer(peerSite)]
  return { peerSite, namespace: peerSite.namespace, peers }
}

const side = (peerSite: PeerSite | null, end: 'near' | 'far'): PeerSite | null =>
  peerSite === null ? null : atEnd(peerSite, end)

/** Program and stack in one process, sending messages only. */
export function inProcess(shared: CopiesSite, id: InProcessArm): ArmTransfer {
  const { peerSite, namespace, peers } = setUpLink(shared, id)
  const steps = STEPS[id]
  const program = { by: 'messages', peer: NEAR, head: steps.head } as const
  return programTransfer(
    new EndProcess(side(peerSite, 'far'), { stack: { namespace, steps }, program }),
    [],
    peers,
  )
}

/**
 * As {@link inProcess}, with the workloads in a second process, so that they leave no traces in the first.
 * @param label - lower-case letters
 */
export function withWorkloads(
  shared: CopiesSite,
  label: string,
  arm: ArmIoModes & Partial<UserArm>,
  module: Pick<StackOptions, 'module' | 'moduleOptions'> = {},
  by: 'messages' | 'datagrams' = 'messages',
): ArmTransfer {
  const { site, file, noPeersReason } = shared
  const { read, write, steps = STEPS.g, path } = arm
  const end = (at: PeerSite | null, hasLargeBuffers: boolean): EndProcess =>
    new EndProcess(side(at, 'far'), {
      stack: { namespace: at?.namespace ?? null, steps, isRoomy: hasLargeBuffers, ...module },
      program: { by, peer: NEAR, head: steps.head },
      ...(path === undefined ? {} : { arm: path }),
    })
  const link = setUpLink(shared, label)
  const sender = programTransfer(
    end(link.peerSite, false),
    [],
    link.peers,
    write === 'copy' ? 'write' : write,
  )
  const serve = ['serve', file, NEAR, String(PORT_SOURCE), String(PORT_SINK), HOUR]
  const peer = (peerSite: PeerSite): ArmProcess =>
    noPeersReason === null ? new PeerProcess(atEnd(peerSite, 'near'), 'copy-work', serve) : nodePeer(peerSite)
  const worker = (purpose: string): ArmWorker => {
    const peerSite = site && deviceSite(site, `${purpose}${label}`)
    const own = end(peerSite, true)
    return {
      end: own,
      parts: peerSite === null ? [own] : [own, peer(peerSite)],
      options: { file, read, write },
    }
  }
  const timed = worker('work')
  return {
    ...sender,
    parts: [...sender.parts, ...timed.parts],
    work: (load, { signal: _, ...times }) =>
      timed.end.ask({ ask: 'work', ...load, ...timed.options, ...times }, loadTimeoutMs(times)),
    countable: () => worker('count'),
  }
}

/** Arms `a` and `b`: the stack of arm `g` and the program run in separate processes, each on its own processor. */
export function behindPort(shared: CopiesSite, id: 'a' | 'b'): ArmTransfer {
  const { peerSite, namespace, peers } = setUpLink(shared, id)
  const port = { path: join(shared.directory, `${id}.sock`), isMapped: id === 'b' }
  const end = (which: 'near' | 'far', options: EndOptions) =>
    new EndProcess(side(peerSite, which), { port, ...options })
  const daemon = end('far', { stack: { namespace, steps: STEPS.g } })
  const program = { by: 'messages', peer: NEAR, head: STEPS.g.head } as const
  return programTransfer(end('near', { program }), [daemon], peers)
}

/** Where the kernel-socket arms run: in two namespaces, or on the loopback. */
function kernelSite({ site, ports }: CopiesSite, id: CopiesArmId) {
  const pair = site === null ? null : ensurePair(site, `copies${id}`)
  const address = pair === null ? '127.0.0.1' : RIGHT_KERNEL
  const port = (defaultPort: number): number => ports[id]?.[defaultPort] ?? defaultPort
  const right = pair === null ? null : atEnd(pair.right, 'near')
  const makeService = (mode: string, defaultPort: number): PeerProcess =>
    service(right, mode, address, port(defaultPort))
  const peers = [makeService('sink', PORT_DISCARD), makeService('echo', PORT_ECHO)]
  return { left: pair === null ? null : atEnd(pair.left, 'far'), right, address, port, peers }
}

/** The workloads in C on kernel sockets. */
export function linuxWork(shared: CopiesSite, id: LinuxArm | 'kernel'): ArmTransfer {
  const { left, right, address, port } = kernelSite(shared, id)
  const where = [shared.file, address, String(port(PORT_SOURCE)), String(port(PORT_SINK))]
  const mode = id === 'kernel' ? 'plain' : id === 'splice' ? 'sendfile' : id
  return {
    parts: [new PeerProcess(right, 'copy-work', ['serve', ...where, HOUR])],
    ...(id === 'kernel' ? {} : { onlyWork: LINUX_WORK[id] }),
    work: ({ work, connections }, times) =>
      runPeer(left, 'copy-work', [work, ...where, `--connections=${connections}`, `--way=${mode}`], times),
  }
}

/** Node's own sockets. */
export function nodeSockets(shared: CopiesSite): ArmTransfer {
  const { left, right, address, port, peers } = kernelSite(shared, 'nodenet')
  const program = { by: 'sockets', peer: address, ports: shared.ports.nodenet ?? {} } as const
  const digest = service(right, 'digest', address, port(PORT_DIGEST))
  return programTransfer(new EndProcess(left, { program }), [], [...peers, digest])
}

/** Converts processor load (CPU seconds per second) to nanoseconds per byte. */
const nanosecondsPerByte = (load: number, gbitPerSecond: number): number => (load * 8) / gbitPerSecond

/** The arm with C programs on kernel sockets at both ends. */
export function kernelSockets(shared: CopiesSite): ArmTransfer {
  const { left, address, port, peers } = kernelSite(shared, 'kernel')
  const plain = linuxWork(shared, 'kernel')
  return {
    ...plain,
    parts: [...peers, ...plain.parts],
    send: async (bytes, times) => {
      const args = ['send', address, String(port(PORT_DISCARD)), `--bytes=${bytes}`]
      const reported = await runPeer(left, 'tcp-load', args, times)
      const gbitPerSecond = reported['gbitPerSecond']!
      return {
        gbitPerSecond,
        cpuNsPerByte: nanosecondsPerByte(reported['cpu']!, gbitPerSecond),
        syscallsPerMb: (reported['calls']! / reported['bytes']!) * 1e6,
      }
    },
    pingpong: times => runPeer(left, 'tcp-load', ['pingpong', address, String(port(PORT_ECHO))], times),
  }
}

/** The arm in which `tun-tcp` sends to the kernel. It shows the minimum cost of the device. */
export function rawTun(site: BenchSite): ArmTransfer {
  const peerSite = deviceSite(site, 'copiesraw')
  const peer = tunTcp(site, peerSite, HOUR)
  const load = (mode: string, port: number, times: LoadTimes) =>
    runPeer(atEnd(peerSite, 'near'), 'tcp-load', [mode, FAR, String(port)], times)
  return {
    parts: [peer],
    // `tun-tcp` fills super-segments from one buffer, so it has no message size to vary.
    onlyBytes: 64 * 1024,
    send: async (_bytes, times) => {
      const before = readCpuTime(peer.pid)
      const gbitPerSecond = (await load('receive', PORT_CHARGEN, times))['gbitPerSecond']!
      const after = readCpuTime(peer.pid)
      // The peer cannot be sampled at the window's edges, so scale its total usage to the window.
      const elapsed = after.at - before.at
      const calls = before.calls === null || after.calls === null ? null : after.calls - before.calls
      return {
        gbitPerSecond,
        cpuNsPerByte: nanosecondsPerByte((after.cpu - before.cpu) / elapsed, gbitPerSecond),
        ...(calls === null ? {} : { syscallsPerMb: calls / elapsed / (gbitPerSecond * 125) }),
      }
    },
    pingpong: times => load('pingpong', PORT_ECHO, times),
  }
}

/** Reads a process's CPU time (proc_pid_schedstat) and the current time, both in seconds. */
function readCpuTime(pid: number): { at: number; cpu: number; calls: number | null } {
  const [nanoseconds] = readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')
  return { at: performance.now() / 1_000, cpu: Number(nanoseconds) * 1e-9, calls: readCalls(pid) }
}
