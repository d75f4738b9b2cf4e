/**
 * One directory that clients may mount: which hosts may use it, how its handles are made, and which names in it are the
 * server's own.
 */
import { type BigIntStats, existsSync, readFileSync } from 'node:fs'
import type { RpcPrincipal } from '../../../distributed/rpc/index.ts'
import {
  formatPrefix,
  type IpAddress,
  type Prefix,
  parsePrefix,
  prefixContains,
} from '../../../stack/base/address/address.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { type Identity, OWN_IDENTITY } from '../../../stack/host/file/calls.ts'
import { linuxHint } from '../../../stack/host/host-error.ts'
import { isOwnUserNamespace } from '../../../stack/host/privilege.ts'
import { callerIdentity, canActAsOthers, type Squash } from './caller.ts'
import { isKeySecret, KEY_FILE, loadExportKey } from './export-key.ts'
import type { OpenFile } from './file/open-file.ts'
import { exportIdOf, HandleMaker, nameHint } from './handle.ts'
import { ThreadChoice } from './thread-choice.ts'
import { Tree } from './tree.ts'

/** The options of an export in a node file. */
export interface ExportOptions {
  readonly directory: string
  readonly readOnly?: boolean
  readonly squash?: Squash
  /** Addresses and prefixes that may mount it; by default those of the server's `from`. */
  readonly hosts?: readonly string[] | undefined
  /** Whether calls may come from any port, and not only from those below 1024. */
  readonly insecure?: boolean
  readonly snapshots?: SnapshotOptions | undefined
}

export interface SnapshotOptions {
  /** Interval between snapshots, in ms. */
  readonly every: number
  readonly keep: number
}

/** Directory of an export's snapshots; read-only for clients. */
export const SNAPSHOTS = '.snapshots'
/** Prefix of snapshots that are being made or removed. */
export const DRAFT = '.draft-'

export class NfsExport {
  readonly name: string
  readonly directory: string
  readonly id: number
  readonly isReadOnly: boolean
  readonly isInsecure: boolean
  readonly tree: Tree
  readonly reads = new ThreadChoice()
  readonly writes = new ThreadChoice()
  readonly handles: HandleMaker
  /** False if the process may not assume other users' identities. Every call then runs as the process's own user. */
  readonly actsAsCallers: boolean
  /** Decides if the export has no `hosts`. Its server sets it. */
  admitsUnlisted: (address: IpAddress) => boolean = () => true
  /** Those callers as MOUNT lists them; empty for everybody. */
  unlistedNames: () => readonly string[] = () => []
  private readonly squash: Squash
  private readonly hosts: readonly Prefix[] | null
  private readonly hasSnapshots: boolean

  private constructor(name: string, options: ExportOptions, tree: Tree, key: Uint8Array) {
    this.name = name
    this.directory = options.directory
    this.id = exportIdOf(name)
    this.isReadOnly = options.readOnly ?? false
    this.isInsecure = options.insecure ?? false
    this.squash = options.squash ?? 'root'
    this.hosts = options.hosts?.map(parseHostPrefix) ?? null
    this.tree = tree
    this.handles = new HandleMaker(this.id, key, tree.root.key)
    this.actsAsCallers = canActAsOthers(tree.root.fd)
    this.hasSnapshots = options.snapshots !== undefined
  }

  /** @throws as {@link openTree} */
  static async open(name: string, options: ExportOptions): Promise<NfsExport> {
    const { directory } = options
    const tree = openTree(name, options)
    const key = await loadExportKey(directory)
    // Use kernel handles only if the key is secret: a forged kernel handle could reach any file on the file system.
    // Other handles are resolved by a search inside the export.
    if (await isKeySecret(directory)) tree.useKernelHandles()
    return new NfsExport(name, options, tree, key)
  }

  admits(address: IpAddress): boolean {
    return this.hosts?.some(prefix => prefixContains(prefix, address)) ?? this.admitsUnlisted(address)
  }

  get hasHosts(): boolean {
    return this.hosts !== null
  }

  get hostNames(): readonly string[] {
    return this.hosts === null ? [] : this.hosts.map(formatPrefix)
  }

  caller(principal: RpcPrincipal): Identity {
    return this.actsAsCallers ? callerIdentity(principal, this.squash) : OWN_IDENTITY
  }

  /** Whether a name in a directory is the server's own: for clients it does not exist. */
  isReserved({ key, path }: OpenFile, name: string): boolean {
    if (key === this.tree.root.key) return name.startsWith(KEY_FILE)
    return path?.length === 1 && this.isFrozen(path) && name.startsWith(DRAFT)
  }

  /**
   * Whether a name appears in listings. The snapshot directory is omitted, so that a copy of the export excludes it.
   */
  isListed(directory: OpenFile, name: string): boolean {
    return (
      !this.isReserved(directory, name) && !(directory.key === this.tree.root.key && this.isFrozen([name]))
    )
  }

  /** Whether a file is in the directory of snapshots. @param wasFrozen - the result if its path is not known */
  isFrozen(path: readonly string[] | null, wasFrozen = false): boolean {
    return this.hasSnapshots && (path === null ? wasFrozen : path[0] === SNAPSHOTS)
  }

  handleOf(file: OpenFile, isFrozen: boolean): Uint8Array {
    const kernel = this.tree.kernelHandleOf(file)
    const make = (): Uint8Array =>
      this.handles.make({ key: file.key, isFrozen, kernel, hints: file.path?.map(nameHint) ?? null })
    return kernel === null ? this.tree.handleOf(file, make) : make()
  }

  /**
   * Returns a file's fsid. Device numbers differ between machines, so the export's own file system uses the export's
   * ID.
   */
  fsidOf({ dev }: BigIntStats): bigint {
    const own = BigInt.asUintN(32, BigInt(this.id))
    return dev === this.tree.root.stats.dev ? own : (BigInt.asUintN(32, dev) << 32n) | own
  }

  close(): void {
    this.tree.close()
  }
}

/**
 * Opens an export's directory, and changes nothing in it.
 * @throws StackError `ERR_NOT_FOUND`, `ERR_ACCESS` for the export's directory; `ERR_PERMISSION`
 */
export function openTree(name: string, options: ExportOptions): Tree {
  const { directory } = options
  if (process.platform !== 'linux')
    throw new StackError('ERR_NOT_SUPPORTED', 'the file server needs Linux', { hint: linuxHint() })
  const isHidden = (each: string): boolean =>
    each.startsWith(KEY_FILE) || (each === SNAPSHOTS && options.snapshots !== undefined)
  let tree: Tree
  try {
    tree = new Tree(directory, isHidden)
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    const hint = 'create it, or correct "directory" of the export'
    if (code === 'ENOENT' || code === 'ENOTDIR')
      throw new StackError('ERR_NOT_FOUND', `export ${name}: ${directory} is not a directory`, { hint })
    throw new StackError('ERR_ACCESS', `export ${name}: ${message}`, { hint })
  }
  if (options.squash !== 'none' && !canActAsOthers(tree.root.fd) && isRootOfMachine()) {
    tree.close()
    throw new StackError(
      'ERR_PERMISSION',
      `export ${name}: the server cannot act as other users, so every client would be root`,
      {
        hint: 'give the node the native addon, CAP_SETUID and CAP_SETGID; or run it as an ordinary user; or write "squash: none"',
      },
    )
  }
  return tree
}

function isRootOfMachine(): boolean {
  const map = '/proc/self/uid_map'
  return process.geteuid?.() === 0 && !(existsSync(map) && isOwnUserNamespace(readFileSync(map, 'utf8')))
}

/** @throws StackError `ERR_BAD_CONFIG` */
function parseHostPrefix(text: string): Prefix {
  const prefix = parsePrefix(text)
  if (prefix === null)
    throw new StackError('ERR_BAD_CONFIG', `hosts: ${JSON.stringify(text)} is not an address or prefix`)
  return prefix
}
