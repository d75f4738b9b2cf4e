/**
 * Creates a measurement's namespaces and links, and removes them when it ends or fails.
 * The next measurement removes any leftovers.
 */

import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { findAccess, isInside } from '../../../lab/netns/privileges.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { orThrow } from '../../../stack/host/host-error.ts'
import {
  createNamespace,
  deleteNamespace,
  listNamespaces,
  NAMESPACE_LIMITS,
  NETNS_DIRECTORY,
} from '../../../stack/host/namespace.ts'
import { LinkControl } from '../../../stack/host/netlink/links.ts'
import { readPrivileges } from '../../../stack/host/privilege.ts'
import { MEMORY_DIRECTORY } from '../../../stack/host/shared-memory.ts'
import { loadShim, type Shim } from '../../../stack/host/shim.ts'
import { type PeerSite, TUN } from './peers.ts'

const PREFIX = 'putnext-bench'
const NAMESPACE = /^putnext-bench-(\d+)-[a-z]+$/
const DIRECTORY = /^putnext-bench-(\d+)-\w{6}$/

const WITHOUT_DEVICES = '"putnext bench udp --inproc" and "putnext bench modules" measure without devices'

const AS_ROOT = 'run it as root, and start a container with --privileged'
const MEASURING = 'measure in namespaces'

/** Returns true if this process can make devices only inside a user namespace. */
export function needsUserNamespace(): boolean {
  try {
    return findAccess(MEASURING, ['tun']).mode === 'user-namespace'
  } catch (error) {
    if (error instanceof StackError) return false
    throw error
  }
}

/** @throws StackError `ERR_PERMISSION` that names what is missing, `ERR_SHIM_MISSING` */
export function requirePrivileges(): Shim {
  try {
    if (findAccess(MEASURING, ['tun']).mode === 'direct') return loadShim()
  } catch (error) {
    if (!(error instanceof StackError) || error.code !== 'ERR_PERMISSION') throw error
    // The remedy for labs may lead only to a user namespace.
    const remedy =
      readPrivileges().capabilities.includes('CAP_SYS_ADMIN') || process.platform !== 'linux'
        ? error.hint
        : AS_ROOT
    throw new StackError(error.code, error.message, { hint: `${remedy}; ${WITHOUT_DEVICES}` })
  }
  throw new StackError('ERR_PERMISSION', 'measuring in namespaces needs CAP_SYS_ADMIN and CAP_NET_ADMIN', {
    hint: `${AS_ROOT}; ${WITHOUT_DEVICES}`,
  })
}

/** Whether `name` contains the id of a process that no longer exists. */
function isStale(name: string, pattern: RegExp): boolean {
  const pid = pattern.exec(name)?.[1]
  return pid !== undefined && !existsSync(`/proc/${pid}`)
}

/**
 * Removes leftovers of measurements whose process has exited. @returns the removed namespace names and directory paths
 */
export function pruneSites(shim: Shim): string[] {
  const namespaces = isInside() ? [] : listNamespaces().filter(name => isStale(name, NAMESPACE))
  for (const name of namespaces) deleteNamespace(shim, name)
  const directories = [tmpdir(), MEMORY_DIRECTORY].flatMap(parent =>
    readdirSync(parent)
      .filter(name => isStale(name, DIRECTORY))
      .map(name => join(parent, name))
      .filter(path => statSync(path, { throwIfNoEntry: false })?.uid === process.geteuid?.()),
  )
  for (const path of directories) rmSync(path, { recursive: true, force: true })
  return [...namespaces, ...directories]
}

export class BenchSite {
  readonly shim: Shim
  /** Directory for sockets and configuration files. */
  readonly directory: string
  /** Directory for memory-mapped files, on an in-memory file system. */
  readonly memory: string
  private readonly names: string[] = []
  private closed = false

  /** @throws StackError as {@link requirePrivileges} */
  constructor(shim: Shim = requirePrivileges()) {
    this.shim = shim
    pruneSites(shim)
    this.directory = mkdtempSync(join(tmpdir(), `${PREFIX}-${process.pid}-`))
    this.memory = mkdtempSync(join(MEMORY_DIRECTORY, `${PREFIX}-${process.pid}-`))
  }

  /** Makes a namespace with its loopback up. @param label - lower-case letters */
  namespace(label: string): PeerSite {
    const name = `${PREFIX}-${process.pid}-${label}`
    const namespace = isInside() ? this.privateNamespace(name) : createNamespace(this.shim, name)
    this.names.push(name)
    this.control(namespace, control => control.setUp('lo'))
    return { shim: this.shim, namespace }
  }

  /** Only the machine's root can write to `/run/netns`, so a user namespace keeps its names in the site's directory. */
  private privateNamespace(name: string): string {
    const path = join(this.directory, name)
    orThrow(this.shim.nsCreate(path), `make the network namespace ${name}`, NAMESPACE_LIMITS)
    return path
  }

  /** Makes a directory for one of several nodes that run at once, since each has a control socket. */
  directoryOf(label: string): string {
    const directory = join(this.directory, label)
    mkdirSync(directory, { recursive: true })
    return directory
  }

  /** Changes links, addresses and routes of a namespace. */
  control<T>(namespace: string, change: (control: LinkControl) => T): T {
    using control = new LinkControl(this.shim, namespace)
    return change(control)
  }

  /**
   * Assigns the kernel's addresses to a peer's TUN device and brings it up. @param prefixes - addresses with prefix
   * lengths
   */
  bringUp({ namespace }: PeerSite, ...prefixes: readonly string[]): void {
    this.control(namespace, control => {
      for (const prefix of prefixes) control.addAddress(TUN, prefix)
      control.setUp(TUN)
    })
  }

  /** Stop all processes before calling this. Closing twice is harmless. */
  close(): void {
    if (this.closed) return
    this.closed = true
    for (const name of this.names)
      deleteNamespace(this.shim, name, isInside() ? this.directory : NETNS_DIRECTORY)
    for (const path of [this.directory, this.memory]) rmSync(path, { recursive: true, force: true })
  }

  [Symbol.dispose](): void {
    this.close()
  }
}
