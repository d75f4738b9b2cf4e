/**
 * A lab's journal, which records each object before it is created. A later command uses it to find the parts of a
 * half-made or abandoned lab, and removes only those that also carry the lab's mark (`marks.ts`).
 *
 * No reader replays a long journal: {@link readSummary} goes on from its last result, or from a checkpoint. So a field
 * of the summary must be plain data, in maps, sets and arrays, and must not grow with the number of faults.
 */
import { closeSync, fstatSync, openSync, writeFileSync } from 'node:fs'
import { cableEnds, type KernelObject, kernelObjectKey } from '../file/kernel-objects.ts'
import type { LabNode } from '../topology/topology.ts'
import { stateWriteError } from './disk-full.ts'
import { CHECKPOINT_BYTES, JournalReplay } from './journal-checkpoint.ts'
import { JournalLines } from './journal-lines.ts'

/** One line of the journal. `us` is the time at which a fault began, on the host's monotonic clock. @sealed */
export type JournalEntry =
  /** The first entry. `pid` and `startTime` identify the command that brings the lab up. */
  | {
      readonly kind: 'lab'
      readonly version?: number
      readonly name: string
      readonly id: string
      readonly pid: number
      readonly startTime: string
      /** The lab is meant to end with that process. */
      readonly isHeld?: boolean
    }
  /** Processes and devices live in a user namespace that this process holds open. */
  | { readonly kind: 'holder'; readonly pid: number; readonly startTime: string }
  /** The cable process answers. */
  | ({ readonly kind: 'cable' } & CableRecord)
  /** The uplink's gateway has started. From the lab's user namespace its mark cannot be read. */
  | ({ readonly kind: 'gateway' } & ProcessRecord)
  /** A namespace is about to be created. None of this name existed before. */
  | { readonly kind: 'namespace'; readonly name: string }
  /** A link is about to be made in one of the lab's namespaces. */
  | { readonly kind: 'link'; readonly namespace: string; readonly name: string }
  /** A kernel object was created completely. */
  | { readonly kind: 'made'; readonly piece: KernelObject }
  /** A kernel object was removed. `piece` is its key. */
  | { readonly kind: 'removed'; readonly piece: string }
  /** A link gets shared memory. These entries are numbered from 0, and numbers are never reused. */
  | { readonly kind: 'memory'; readonly link: string }
  /** A process with the lab's mark is about to be started. */
  | { readonly kind: 'process'; readonly node: string; readonly us?: number }
  /** A node has a process of its own. In a lab with shared processes, `reason` says why. */
  | {
      readonly kind: 'pid'
      readonly node: string
      readonly pid: number
      readonly startTime: string
      readonly reason?: string
    }
  /** A process has started that nodes can share. */
  | ({ readonly kind: 'shared' } & SharedProcessRecord)
  /** The shared process with the name `to` is to act on a node. The order `start` brings a new id for `life`. */
  | {
      readonly kind: 'order'
      readonly to: string
      readonly node: string
      readonly life: string
      readonly action: LifecycleCommand
    }
  /** A shared process has carried out an order, or one of its nodes has ended. */
  | { readonly kind: 'life'; readonly node: string; readonly life: string; readonly state: LifecycleState }
  /** A node's process has started, or a kernel host's commands have run, with the configuration in `as`. */
  | { readonly kind: 'started'; readonly node: string; readonly as: NodeStart }
  /** A running node has applied the links, routes and names of the changed file. */
  | { readonly kind: 'settled'; readonly node: string }
  /** A node that was dropped from the file has been removed completely. */
  | { readonly kind: 'left'; readonly node: string }
  /** A command has started applying a changed file to the lab. */
  | { readonly kind: 'change'; readonly pid: number; readonly startTime: string }
  /** The change has ended. `isWhole` says whether it completed. */
  | { readonly kind: 'changed'; readonly isWhole: boolean }
  /** A node was ended on purpose. */
  | {
      readonly kind: 'stopped'
      readonly node: string
      readonly action?: 'stop' | 'power-off'
      readonly us?: number
    }
  /** A node was paused or continued. */
  | {
      readonly kind: 'signalled'
      readonly node: string
      readonly action: 'pause' | 'continue'
      readonly us: number
    }
  /** A fault begins that takes a while to apply. A `fault` entry follows, or another one of these that takes it back. */
  | { readonly kind: 'applying'; readonly what: string; readonly value: unknown; readonly us: number }
  /** The lab's shared processes are about to be ended, and then its namespaces removed. */
  | { readonly kind: 'removing' }
  /** The lab is completely up. */
  | { readonly kind: 'up' }
  /** A link was cut or joined on purpose, or an impairment changed. Shown by `lab status`. */
  | { readonly kind: 'fault'; readonly what: string; readonly value: unknown; readonly us?: number }

export type LifecycleCommand = 'start' | 'pause' | 'continue' | 'stop' | 'kill' | 'power-off'
export type LifecycleState = 'running' | 'paused' | 'ended'

/** The settings that take effect only when a node starts. Other changes are applied to the running node. @sealed */
export type NodeStart = Omit<LabNode, 'dependsOn'>

/** Called after each entry is written, so that a test can kill the command there. */
export type JournalHook = (entry: JournalEntry) => void

/**
 * Writes a lab's journal, which records each resource before the lab creates it. Later commands read the journal to
 * clean up a partly created or abandoned lab.
 */
export class LabJournal {
  private readonly path: string
  private fd: number
  private readonly hook: JournalHook | undefined

  /** @param path - created if missing; its folder must exist */
  constructor(path: string, hook?: JournalHook) {
    this.path = path
    this.fd = openSync(path, 'a', 0o600)
    this.hook = hook
  }

  /**
   * Appends an entry, which survives a crash of this process. There is no sync, because the objects in the journal do
   * not survive a reboot either.
   */
  write(entry: JournalEntry): void {
    // The leading newline terminates any partial line left by a crash.
    const line = Buffer.from(`\n${JSON.stringify(entry)}\n`)
    try {
      writeFileSync(this.fd, line)
    } catch (error) {
      throw stateWriteError(this.path, error)
    }
    const isCheckpointDue = fstatSync(this.fd).size % CHECKPOINT_BYTES < line.length
    if (isCheckpointDue) replay.saveCheckpoint(this.path, ({ up }) => up)
    this.hook?.(entry)
  }

  close(): void {
    if (this.fd >= 0) closeSync(this.fd)
    this.fd = -1
  }

  [Symbol.dispose](): void {
    this.close()
  }
}

/**
 * Reads a lab's journal from a file. A lab that has lived long keeps only its first and its newest entries.
 * @returns the entries in order, none if there is no such file
 */
export function readJournal(path: string): JournalEntry[] {
  using lines = JournalLines.open<JournalEntry>(path)
  return [...(lines?.read() ?? [])]
}

/** Identifies a process even after its process ID has been reused. */
export interface ProcessRecord {
  readonly pid: number
  /** Field 22 of `/proc/PID/stat` on Linux: distinguishes a process from a later one with the same number. */
  readonly startTime: string
}

export interface SharedProcessRecord extends ProcessRecord {
  /** Names its log, and addresses its orders. */
  readonly name: string
}

/** The time of a node in a shared process, from one start to the next end. */
export interface SharedIncarnationRecord {
  readonly id: string
  readonly node: string
  readonly process: SharedProcessRecord
  /** The last state that the process has reported. The process may have died since. */
  readonly state: LifecycleState
}

interface CableRecord extends ProcessRecord {
  /** The module files and keys that it has started with. */
  readonly code: unknown
}

/** The state that results from all entries. */
export interface JournalSummary {
  readonly id: string | null
  /** The command that brings the lab up. */
  readonly owner: ProcessRecord | null
  /** True if the lab is meant to end with its owner, as that of a test is. */
  readonly isHeld: boolean
  readonly holder: ProcessRecord | null
  readonly cable: CableRecord | null
  readonly gateway: ProcessRecord | null
  readonly namespaces: readonly string[]
  readonly links: readonly { readonly namespace: string; readonly name: string }[]
  /** The existing kernel objects, by key. */
  readonly pieces: ReadonlyMap<string, KernelObject>
  /** Links recorded after the last completed object, which may be only partly created. */
  readonly halfMade: readonly { readonly namespace: string; readonly name: string }[]
  /** The number of each link's memory. */
  readonly memories: ReadonlyMap<string, number>
  /** The settings that each node was started with. */
  readonly started: ReadonlyMap<string, NodeStart>
  /** For each node, the interfaces that were made since it was last notified of its links. */
  readonly newInterfaces: ReadonlyMap<string, ReadonlySet<string>>
  /** The command that is currently applying a changed file. */
  readonly changer: ProcessRecord | null
  /** The commands that have asked to change the lab since the last change ended, in order. */
  readonly claimants: readonly ProcessRecord[]
  /** False if the last change did not complete. */
  readonly isWhole: boolean
  /** The latest process of each node that has its own. */
  readonly processes: ReadonlyMap<string, ProcessRecord>
  /** In a lab with shared processes, the reason for each of those. */
  readonly ownReasons: ReadonlyMap<string, string>
  /** Every shared process ever recorded, by name. */
  readonly sharedProcesses: ReadonlyMap<string, SharedProcessRecord>
  /** The latest incarnation of each node in a shared process. */
  readonly sharedLives: ReadonlyMap<string, SharedIncarnationRecord>
  /** The last two processes of each node, and all shared processes. */
  readonly allProcesses: readonly ProcessRecord[]
  /** Nodes that were ended on purpose and not started again. */
  readonly stopped: ReadonlySet<string>
  /** Nodes that were paused on purpose. */
  readonly paused: ReadonlySet<string>
  readonly up: boolean
  /** The format of the journal. A lab in one process records none, which counts as 1. */
  readonly version: number
  /** The latest of each kind of fault, in the order in which they happened. */
  readonly faults: ReadonlyMap<string, unknown>
  /** Number of faults, repairs and starts of nodes so far. */
  readonly faultCount: number
}

/** Replays the entries of a lab's journal, and returns the state that they describe. */
export function summarize(entries: readonly JournalEntry[]): JournalSummary {
  const summary = new Summary()
  for (const entry of entries) summary.follow(entry)
  return summary
}

const replay = new JournalReplay<JournalEntry, Summary>(() => new Summary())

/** The current state of the lab with this journal, at a cost that does not depend on its history. It never changes. */
export const readSummary = (path: string): JournalSummary => replay.read(path)

/** The entries that are a fault or a repair. */
const FAULT_ENTRIES: readonly JournalEntry['kind'][] = ['fault', 'stopped', 'signalled', 'process']

const recordIn = ({ pid, startTime }: ProcessRecord): ProcessRecord => ({ pid, startTime })

class Summary implements JournalSummary {
  id: string | null = null
  owner: ProcessRecord | null = null
  isHeld = false
  holder: ProcessRecord | null = null
  cable: CableRecord | null = null
  gateway: ProcessRecord | null = null
  namespaces: string[] = []
  readonly links: { namespace: string; name: string }[] = []
  readonly pieces = new Map<string, KernelObject>()
  halfMade: { namespace: string; name: string }[] = []
  readonly memories = new Map<string, number>()
  readonly started = new Map<string, NodeStart>()
  readonly newInterfaces = new Map<string, Set<string>>()
  changer: ProcessRecord | null = null
  isWhole = true
  readonly processes = new Map<string, ProcessRecord>()
  readonly ownReasons = new Map<string, string>()
  readonly sharedProcesses = new Map<string, SharedProcessRecord>()
  readonly sharedLives = new Map<string, SharedIncarnationRecord>()
  readonly recentProcesses = new Map<string, ProcessRecord[]>()
  readonly stopped = new Set<string>()
  readonly paused = new Set<string>()
  up = false
  version = 1
  readonly faults = new Map<string, unknown>()
  faultCount = 0
  claimants: ProcessRecord[] = []
  lab = ''
  memoryCount = 0

  get allProcesses(): ProcessRecord[] {
    return [...this.recentProcesses.values(), [...this.sharedProcesses.values()].map(recordIn)].flat()
  }

  follow(entry: JournalEntry): void {
    if (FAULT_ENTRIES.includes(entry.kind)) this.faultCount++
    this.applyLab(entry)
    this.applyKernelObjects(entry)
    this.applyNodes(entry)
    this.applyShared(entry)
  }

  applyLab(entry: JournalEntry): void {
    if (entry.kind === 'lab') {
      this.lab = entry.name
      this.id = entry.id
      this.version = entry.version ?? 1
      this.owner = recordIn(entry)
      this.isHeld = entry.isHeld === true
    } else if (entry.kind === 'change') {
      this.changer = recordIn(entry)
      this.claimants.push(this.changer)
      this.isWhole = false
    } else if (entry.kind === 'changed') {
      this.changer = null
      this.claimants = []
      this.isWhole = entry.isWhole
    } else if (entry.kind === 'holder') this.holder = recordIn(entry)
    else if (entry.kind === 'up') this.up = true
    else if (entry.kind === 'cable') this.cable = entry
    else if (entry.kind === 'gateway') this.gateway = recordIn(entry)
    else if (entry.kind === 'fault') {
      this.faults.delete(entry.what)
      this.faults.set(entry.what, entry.value)
    }
  }

  applyKernelObjects(entry: JournalEntry): void {
    if (entry.kind === 'link') {
      this.links.push({ namespace: entry.namespace, name: entry.name })
      this.halfMade.push(this.links.at(-1)!)
    } else if (entry.kind === 'made') {
      this.pieces.set(kernelObjectKey(entry.piece), entry.piece)
      this.halfMade = []
      for (const { node, interface: device } of cableEnds(entry.piece))
        this.newInterfaces.set(node, (this.newInterfaces.get(node) ?? new Set()).add(device))
    } else if (entry.kind === 'removed') {
      const [kind, name = ''] = entry.piece.split(' ')
      this.pieces.delete(entry.piece)
      if (kind === 'namespace') {
        this.namespaces = this.namespaces.filter(one => one !== name)
        this.started.delete(name.slice(this.lab.length + 1))
      }
      if (kind === 'pair') this.memories.delete(name)
    } else if (entry.kind === 'namespace') this.namespaces.push(entry.name)
    else if (entry.kind === 'memory') this.memories.set(entry.link, this.memoryCount++)
  }

  applyNodes(entry: JournalEntry): void {
    if (entry.kind === 'started') {
      this.started.set(entry.node, entry.as)
      this.newInterfaces.delete(entry.node)
    } else if (entry.kind === 'left') {
      for (const each of [this.started, this.newInterfaces, this.processes, this.stopped, this.paused])
        each.delete(entry.node)
    } else if (entry.kind === 'process') {
      this.stopped.delete(entry.node)
      this.paused.delete(entry.node)
      this.processes.delete(entry.node)
    } else if (entry.kind === 'pid') {
      const record = recordIn(entry)
      this.processes.set(entry.node, record)
      this.recentProcesses.set(entry.node, [
        ...(this.recentProcesses.get(entry.node) ?? []).slice(-1),
        record,
      ])
    } else if (entry.kind === 'settled') this.newInterfaces.delete(entry.node)
    else if (entry.kind === 'stopped') this.stopped.add(entry.node)
    else if (entry.kind === 'signalled') this.paused[entry.action === 'pause' ? 'add' : 'delete'](entry.node)
  }

  applyShared(entry: JournalEntry): void {
    if (entry.kind === 'shared') {
      this.sharedProcesses.set(entry.name, { name: entry.name, ...recordIn(entry) })
    } else if (entry.kind === 'order' && entry.action === 'start') {
      const process = this.sharedProcesses.get(entry.to)!
      this.sharedLives.set(entry.node, { id: entry.life, node: entry.node, process, state: 'running' })
    } else if (entry.kind === 'life') {
      const incarnation = this.sharedLives.get(entry.node)
      if (incarnation?.id === entry.life)
        this.sharedLives.set(entry.node, { ...incarnation, state: entry.state })
    } else if (entry.kind === 'process' || entry.kind === 'left') {
      this.sharedLives.delete(entry.node)
      this.ownReasons.delete(entry.node)
    } else if (entry.kind === 'pid' && entry.reason !== undefined)
      this.ownReasons.set(entry.node, entry.reason)
  }
}

/** The `version` of a lab in namespaces. Raise it when commands cannot work on the labs of the last release. */
export const JOURNAL_VERSION = 3
