/** The files of a live lab: `STATE/LAB/` with the journal, the topology, node files, logs, sockets. */

import { createHash } from 'node:crypto'
import {
  chmodSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs'
import { join, resolve } from 'node:path'
import { attempt } from '../../node/base/attempt.ts'
import { ORIGIN_FILE } from '../../node/base/lab-origin.ts'
import { checkStateOwner, PORT_SUFFIX, stateDirectory } from '../../node/base/state-dir.ts'
import { VERSION } from '../../node/base/version.ts'
import { StackError } from '../../stack/base/errors.ts'
import { replaceFile } from '../../stack/host/file/write-file.ts'
import { NETNS_DIRECTORY } from '../../stack/host/namespace.ts'
import { endRecordPath } from '../../stack/host/process/process-end.ts'
import { MEMORY_DIRECTORY } from '../../stack/host/shared-memory.ts'
import { makeStateDirectory, SOCKET_PATH_BYTES_HERE } from '../../stack/host/socket-file.ts'
import { hostsOf, hostsText, resolvText } from '../file/hosts.ts'
import type { Topology } from '../topology/topology.ts'
import { explainIfDiskFull } from './disk-full.ts'
import { foreignLab, ownOrigin } from './foreign-lab.ts'
import { type JournalEntry, LabJournal, type ProcessRecord, readSummary } from './journal.ts'
import { checkpointPath } from './journal-checkpoint.ts'
import { isAlive } from './marks.ts'

const JOURNAL = 'journal'
/** Added to the path of a node's control socket: the folder of the certificate that it got by joining. */
const JOINED_SUFFIX = '.joined'
const TOPOLOGY = 'lab.json'
const NAMESPACES = 'netns'
const HOSTS = 'hosts'
const CLAIM_PREFIX = '.claim-'
const CLAIM = /^\.claim-(\d+)-(\d+)-/

/** A lab that root has brought up needs no process, so it is never abandoned. */
function foreignLabError(path: string): StackError | null {
  return foreignLab(path, () => {
    const { up, owner, holder, namespaces } = readSummary(join(path, JOURNAL))
    if (up && holder === null && namespaces.length > 0) return false
    return ![owner, holder].some(record => record !== null && isAlive(record))
  })
}

/** Writes in place, since running programs have the file mounted. Daemons read it as other users, whatever the umask. */
function writeForPrograms(path: string, text: string): void {
  writeFileSync(path, text)
  chmodSync(path, 0o644)
}

const isOwn = (path: string): boolean => existsSync(path) && lstatSync(path).uid === process.geteuid?.()

const topologyIn = (folder: string): Topology | null =>
  attempt(() => JSON.parse(readFileSync(join(folder, TOPOLOGY), 'utf8'))) ?? null

/** The files of one lab. */
export class LabDirectory {
  readonly lab: string
  readonly path: string

  /**
   * @param state - the state directory; see {@link stateDirectory}
   * @throws StackError `ERR_BUSY` for the lab of another Slurm job, or of another machine
   */
  constructor(lab: string, state: string = stateDirectory()) {
    this.lab = lab
    this.path = join(state, lab)
    this.refuseForeign()
  }

  private refuseForeign(): void {
    const refusal = foreignLabError(this.path)
    if (refusal !== null) throw refusal
  }

  get journal(): string {
    return join(this.path, JOURNAL)
  }

  /** The start of the paths of the files in which processes post their load. No node's name begins with a dot. */
  get loadBoard(): string {
    return resolve(this.path, '.load')
  }

  nodeFile(node: string): string {
    return join(this.path, `${node}.yaml`)
  }

  /** The table of hosts of the nodes that share processes, whose files leave it out. */
  get sharedHosts(): string {
    return join(this.path, `${HOSTS}.json`)
  }

  log(node: string): string {
    return join(this.path, `${node}.log`)
  }

  /** A file in the folder of a node, which only a node with programs has. */
  hostFile(
    node: string,
    file: '' | 'run' | 'folder' | 'failures' | 'ready' | 'port' | 'container' | 'pid' | 'init',
  ): string {
    return resolve(this.path, `${node}.host`, file)
  }

  /** The folder that lists the programs which use a node's stack from outside its namespace. @internal */
  programs(node: string): string {
    return join(this.path, `${node}.programs`)
  }

  /** The files of a node's published ports: the free ports that it got, and the faults that they meet. @internal */
  portFiles(node: string): { readonly chosen: string; readonly faults: string } {
    return { chosen: resolve(this.path, `${node}.ports`), faults: resolve(this.path, `${node}.port-faults`) }
  }

  socket(node: string): string {
    return join(this.path, `${node}.sock`)
  }

  /** Returns the paths of a node's control socket and IPC socket. */
  sockets(node: string): { readonly control: string; readonly ipc: string } {
    return { control: this.socket(node), ipc: join(this.path, `${node}${PORT_SUFFIX}`) }
  }

  /** Directory of the lab's certificate authority (CA), if the lab has `trust`. */
  get trust(): string {
    return join(this.path, 'trust')
  }

  trustFiles(node: string): { readonly root: string; readonly certificate: string; readonly key: string } {
    const base = join(this.path, node)
    return { root: join(this.trust, 'root.crt'), certificate: `${base}.crt`, key: `${base}.key` }
  }

  /** Directory for the namespaces of a lab in a user namespace, since only root can write to `/run/netns`. */
  get ownNamespaces(): string {
    return join(this.path, NAMESPACES)
  }

  namespaces(inUserNamespace: boolean): string {
    return inUserNamespace ? this.ownNamespaces : NETNS_DIRECTORY
  }

  get exists(): boolean {
    return existsSync(this.path)
  }

  /** Makes the state directory. @returns its path @throws StackError if this lab's sockets cannot be there */
  prepare(): string {
    const state = join(this.path, '..')
    makeStateDirectory(state)
    checkStateOwner(state)
    const longest = join(this.path, 'x'.repeat(15)).length + '.sock'.length
    if (longest > SOCKET_PATH_BYTES_HERE) {
      throw new StackError('ERR_BAD_ARGUMENT', `the path ${this.path} is too long for control sockets`, {
        hint: 'choose a shorter one with PUTNEXT_STATE_DIR',
      })
    }
    return state
  }

  /**
   * Atomically claims the lab's name. The folder appears with the journal's first line in it, or not at all.
   * @param owner - the command that brings the lab up
   * @returns false if the name is taken
   */
  claim(first: JournalEntry, owner: ProcessRecord): boolean {
    const state = this.prepare()
    const claim = join(state, `${CLAIM_PREFIX}${owner.pid}-${owner.startTime}-${this.lab}`)
    try {
      mkdirSync(claim, { mode: 0o700 })
      const journal = new LabJournal(join(claim, JOURNAL))
      journal.write(first)
      journal.close()
      writeFileSync(
        join(claim, ORIGIN_FILE),
        JSON.stringify({ version: 1, putnext: VERSION, ...ownOrigin() }),
      )
      renameSync(claim, this.path)
      return true
    } catch (error) {
      const full = explainIfDiskFull(state, error)
      rmSync(claim, { recursive: true, force: true })
      if (full !== error) throw full
      this.refuseForeign()
      if (['EEXIST', 'ENOTEMPTY'].includes((error as NodeJS.ErrnoException).code ?? '')) return false
      throw new StackError('ERR_ACCESS', `cannot make the directory ${this.path}`, {
        cause: error,
        hint: 'choose another one with PUTNEXT_STATE_DIR',
      })
    }
  }

  /**
   * The files that programs in a node's namespace see as /etc/hosts, and as /etc/resolv.conf if the node names DNS
   * servers.
   */
  namesOf(node: string): { readonly hosts: string; readonly resolv: string } {
    return { hosts: join(this.path, HOSTS), resolv: join(this.path, `${node}.resolv`) }
  }

  writeTopology(topology: Topology): void {
    writeForPrograms(join(this.path, HOSTS), hostsText(topology))
    if (topology.shareProcesses !== undefined)
      replaceFile(this.sharedHosts, JSON.stringify(hostsOf(topology)), 0o600)
    for (const { dns, name } of topology.nodes) {
      const { resolv } = this.namesOf(name)
      if (dns === undefined) rmSync(resolv, { force: true })
      else writeForPrograms(resolv, resolvText(dns))
    }
    replaceFile(join(this.path, TOPOLOGY), `${JSON.stringify(topology, null, 2)}\n`, 0o600)
  }

  /**
   * Reads the topology that was saved for the lab.
   * @returns null if the lab was abandoned before its topology was written
   */
  readTopology(): Topology | null {
    return topologyIn(this.path)
  }

  /** Directory for the nodes' shared memory. It is outside the state directory, which may be on a disk. */
  get memory(): string {
    return this.memoryOf(process.geteuid?.())
  }

  private memoryOf(user: number | undefined): string {
    const name = createHash('sha256').update(`${user} ${this.path}`).digest('hex').slice(0, 16)
    return join(MEMORY_DIRECTORY, `putnext-lab-${name}`)
  }

  /** Creates the shared-memory folder, empty. If that fails, the nodes run without shared memory. */
  makeMemory(): void {
    try {
      rmSync(this.memory, { recursive: true, force: true })
      // Fails if another user's folder is still there.
      mkdirSync(this.memory, { mode: 0o700 })
    } catch {}
  }

  /** Removes the memory files of a link that is gone. */
  removeMemory(link: number): void {
    for (const file of [2 * link, 2 * link + 1]) rmSync(join(this.memory, String(file)), { force: true })
  }

  /** Removes the files of a node that is gone. */
  removeNode(node: string): void {
    const { control, ipc } = this.sockets(node)
    const { resolv } = this.namesOf(node)
    const { certificate, key } = this.trustFiles(node)
    const log = this.log(node)
    for (const path of Object.values(this.portFiles(node))) rmSync(path, { force: true })
    for (const path of [control, ipc, resolv, certificate, key, this.nodeFile(node), log, endRecordPath(log)])
      rmSync(path, { force: true })
    for (const path of [control + JOINED_SUFFIX, this.hostFile(node, ''), this.programs(node)])
      rmSync(path, { recursive: true, force: true })
  }

  get hasMemory(): boolean {
    return isOwn(this.memory)
  }

  /** Removes the lab's files. The journal is removed last, so that an interrupted removal can be resumed. */
  remove(): void {
    // A lab in a user namespace has made its folder as that namespace's root.
    for (const folder of [this.memory, this.memoryOf(0)])
      if (isOwn(folder)) rmSync(folder, { recursive: true, force: true })
    if (!existsSync(this.path)) return
    for (const file of readdirSync(this.path))
      if (![JOURNAL, checkpointPath(JOURNAL), ORIGIN_FILE].includes(file))
        rmSync(join(this.path, file), { recursive: true, force: true })
    // A watcher may add a file at this moment, since its nodes have ended.
    rmSync(this.path, { recursive: true, force: true, maxRetries: 3 })
  }
}

function listLabFolders(state: string): string[] {
  if (!existsSync(state)) return []
  return readdirSync(state, { withFileTypes: true })
    .filter(entry => entry.isDirectory())
    .map(entry => entry.name)
    .sort()
}

/** Names of all labs that have a journal, complete or not, except those of other Slurm jobs and machines. */
export function knownLabs(state: string = stateDirectory()): string[] {
  return listLabFolders(state).filter(
    name =>
      !name.startsWith('.') && existsSync(join(state, name, JOURNAL)) && !foreignLabError(join(state, name)),
  )
}

/** The topologies of all other labs in this lab's state directory, those of other Slurm jobs included. */
export const otherTopologies = ({ lab, path }: LabDirectory): Topology[] =>
  listLabFolders(join(path, '..')).flatMap(name => (name !== lab && topologyIn(join(path, '..', name))) || [])

/** The reason for each lab that {@link knownLabs} leaves out. */
export const foreignLabs = (state: string = stateDirectory()): StackError[] =>
  listLabFolders(state).flatMap(name =>
    name.startsWith('.') ? [] : (foreignLabError(join(state, name)) ?? []),
  )

/** Removes leftovers of commands that were killed while claiming a lab's name. @returns the number removed */
export function removeStaleClaims(state: string = stateDirectory()): number {
  let removed = 0
  for (const name of listLabFolders(state)) {
    const match = CLAIM.exec(name)
    if (match === null || isAlive({ pid: Number(match[1]), startTime: match[2]! })) continue
    rmSync(join(state, name), { recursive: true, force: true })
    removed++
  }
  return removed
}

/** The process that holds a lab's user namespace. Null for a lab started by root. */
export function holderOf(directory: LabDirectory): ProcessRecord | null {
  return readSummary(directory.journal).holder
}
