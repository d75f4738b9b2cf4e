/** The exports of a server, each mounted when it is first needed. */

import { RpcError } from '../../../distributed/rpc/outcome.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { Mountstat3 } from '../service/protocol/mount3-types.ts'
import { fromWireName, toWireName } from '../service/protocol/names.ts'
import { FilesError, isStatus, UnsupportedCredentials } from './failure.ts'
import { pathNames } from './nfs-url.ts'
import type { ServerLink } from './server-link.ts'
import { Volume } from './volume.ts'

const AUTH_NONE = 0
const AUTH_SYS = 1

/** Maximum path depth searched for an export that the server does not list. */
const UNLISTED_DEPTH_MAX = 16

const HOST_DENIED = {
  text: 'the server does not let this host use it',
  hint: 'it lists the allowed clients of each export (putnext fs mount-info): ask its administrator to add your address',
}

const PORT_DENIED = {
  text: 'the server refuses this unprivileged port, or this host',
  hint: `most servers take calls only from ports below 1024: run this as root, or add "insecure: true" to the export (on Linux, "insecure"), with which any user of a client can act as any other. Also, ${HOST_DENIED.hint}`,
}

/** A directory that an NFS server exports. */
export interface ExportInfo {
  /** Export path, such as `/data`. */
  readonly path: string
  /** The hosts that may mount it, as the server lists them; empty means all. */
  readonly hosts: readonly string[]
}

export class Exports {
  private readonly link: ServerLink
  private readonly volumes = new Map<string, Promise<Volume>>()
  /** Exports that were mounted although the server does not list them. */
  private readonly unlisted = new Set<string>()
  private listed: readonly ExportInfo[] | null = null

  constructor(link: ServerLink) {
    this.link = link
  }

  async list(): Promise<readonly ExportInfo[]> {
    const reply = await this.link.callMount(mount => mount.export())
    this.listed = reply.map(({ exDir, exGroups }) => ({
      path: fromWireName(exDir),
      hosts: exGroups.map(({ grName }) => fromWireName(grName)),
    }))
    return this.listed
  }

  /** @returns the export that contains a path, and the remaining path segments in wire form */
  async find(path: string): Promise<{ volume: Volume; names: string[] }> {
    const names = pathNames(path)
    const volume = await this.volumeOf(names, path)
    return { volume, names: names.slice(pathNames(volume.name).length).map(toWireName) }
  }

  private async volumeOf(names: readonly string[], path: string): Promise<Volume> {
    const known = (): string[] => [...(this.listed ?? []).map(one => one.path), ...this.unlisted]
    if (longestMatch(known(), names) === null) await this.list().catch(unlessUnavailable)
    const best = longestMatch(known(), names)
    let failure: unknown = null
    if (best !== null)
      try {
        return await this.volume(best)
      } catch (error) {
        // Some servers list only "/", which cannot be mounted.
        if (best !== '/' || !(error instanceof FilesError)) throw error
        failure = error
      }
    // Some servers list no exports, or not all. Then only trying MOUNT shows which prefix of the path is the export.
    for (let depth = 1; depth <= Math.min(names.length, UNLISTED_DEPTH_MAX); depth++) {
      const path = `/${names.slice(0, depth).join('/')}`
      try {
        const volume = await this.volume(path)
        this.unlisted.add(path)
        return volume
      } catch (error) {
        unlessUnavailable(error)
        if (known().length === 0 && isStatus(error, 'NFS3ERR_ACCES')) failure ??= error
      }
    }
    const hint =
      known().length === 0
        ? 'the server lists no exports: ask its administrator for the path'
        : `it exports ${known().join(', ')}`
    throw failure ?? new StackError('ERR_NOT_FOUND', `${path} is in no export of ${this.link.name}`, { hint })
  }

  private volume(name: string): Promise<Volume> {
    let volume = this.volumes.get(name)
    if (volume === undefined) {
      volume = this.mount(name)
      this.volumes.set(name, volume)
      volume.catch(() => this.volumes.delete(name))
    }
    return volume
  }

  /** Forgets an export whose handle is stale. The server's exports may have changed too. */
  forget({ name }: Volume): void {
    this.listed = null
    this.unlisted.delete(name)
    this.volumes.delete(name)
  }

  private async mount(name: string): Promise<Volume> {
    const reply = await this.link.callMount(async mount => {
      const reply = await mount.mnt(toWireName(name))
      // Unmount at once: the server's mount list is only informational, and the handle stays valid.
      if (reply.fhsStatus === Mountstat3.MNT3_OK) await mount.umnt(toWireName(name)).catch(() => {})
      return reply
    })
    if (reply.fhsStatus === Mountstat3.MNT3ERR_ACCES)
      throw new FilesError(reply.fhsStatus, name, this.link.isSecure ? HOST_DENIED : PORT_DENIED)
    if (reply.fhsStatus !== Mountstat3.MNT3_OK) throw new FilesError(reply.fhsStatus, name)
    const { fhandle, authFlavors } = reply.mountinfo
    if (authFlavors.length > 0 && !authFlavors.some(flavor => flavor === AUTH_SYS || flavor === AUTH_NONE))
      throw new UnsupportedCredentials(name)
    return Volume.open(name, { data: fhandle }, await this.link.caller(), this.link.options.hasAcls)
  }
}

/** Returns the longest export that contains the path. */
function longestMatch(exports: readonly string[], names: readonly string[]): string | null {
  let best: string | null = null
  let max = -1
  for (const path of exports) {
    const own = pathNames(path)
    if (own.length <= max || own.length > names.length || own.some((name, at) => name !== names[at])) continue
    best = path
    max = own.length
  }
  return best
}

/** Ignores a refusal by the server. @throws the error if the server did not answer */
function unlessUnavailable(error: unknown): void {
  const reason = error instanceof RpcError || !(error instanceof Error) ? error : error.cause
  const isAnswer = reason instanceof RpcError ? reason.outcome === 'answered' : error instanceof FilesError
  if (!isAnswer) throw error
}
