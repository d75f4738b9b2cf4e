/**
 * The MOUNT protocol (RFC 1813, appendix I): gives clients their first handle. Its list of clients is informational
 * only.
 */

import { AUTH_SYS } from '../../../../distributed/rpc/auth.ts'
import type { RpcContext } from '../../../../distributed/rpc/stub-types.ts'
import { BoundedMap } from '../../../../stack/base/bounded-map.ts'
import { NfsFailure, nfsStatusOf } from '../failure.ts'
import type { NfsExport } from '../nfs-export.ts'
import {
  type Exports,
  type Mountbody,
  type Mountlist,
  type Mountres3,
  Mountstat3,
  type MountV3Service,
} from '../protocol/mount3-types.ts'
import { toWireName } from '../protocol/names.ts'
import { Nfsstat3 } from '../protocol/nfs3-types.ts'
import { CallTarget, type NfsSite } from '../site.ts'
import { readLinkTarget } from './queries.ts'

/** Maximum mounts remembered. Beyond it, the oldest are forgotten. */
const MOUNTS_MAX = 1_024
/** Maximum symbolic links followed in one path, as on Linux. */
const LINKS_MAX = 40
const KNOWN_STATUS = new Set<number>(Object.values(Mountstat3))

export class MountService implements MountV3Service {
  private readonly site: NfsSite
  private readonly mounts = new BoundedMap<string, Mountbody>(MOUNTS_MAX)

  constructor(site: NfsSite) {
    this.site = site
  }

  async mnt(path: string, context: RpcContext): Promise<Mountres3> {
    try {
      const fhandle = await this.handleOf(path, context)
      const host = this.hostOf(context)
      this.mounts.set(`${host} ${path}`, { mlHostname: host, mlDirectory: path })
      return { fhsStatus: Mountstat3.MNT3_OK, mountinfo: { fhandle, authFlavors: [AUTH_SYS] } }
    } catch (error) {
      const status = nfsStatusOf(error)
      if (status === null) throw error
      // MOUNT's status values are a subset of NFS's.
      const isKnown = KNOWN_STATUS.has(status)
      return { fhsStatus: (isKnown ? status : Mountstat3.MNT3ERR_SERVERFAULT) as never }
    }
  }

  /** `/NAME` is an export, `/NAME/a/b` a directory in it; symbolic links are followed within the export. @throws NfsFailure */
  private async handleOf(path: string, context: RpcContext): Promise<Uint8Array> {
    const [name, ...names] = path.split('/').filter(each => each !== '')
    const exported = [...this.site.exports.values()].find(each => toWireName(each.name) === name)
    if (exported === undefined) throw new NfsFailure(Nfsstat3.NFS3ERR_NOENT)
    if (!this.site.admission.admits(exported, context)) throw new NfsFailure(Nfsstat3.NFS3ERR_ACCES)
    this.site.guard.admit(exported)
    const { tree } = exported
    const root = await tree.open({
      key: tree.root.key,
      isFormer: false,
      isFrozen: false,
      kernel: null,
      hints: [],
    })
    let target = new CallTarget(this.site, exported, root, context, false)
    try {
      let links = 0
      for (let each = names.shift(); each !== undefined; each = names.shift()) {
        if (each === '..' && target.file.key === tree.root.key) throw new NfsFailure(Nfsstat3.NFS3ERR_ACCES)
        const next = await target.lookUp(each)
        if (next.stats().isSymbolicLink()) {
          const link = await next.runAndRelease(readLinkTarget)
          if (link.startsWith('/') || ++links > LINKS_MAX) throw new NfsFailure(Nfsstat3.NFS3ERR_ACCES)
          names.unshift(...link.split('/').filter(name => name !== '' && name !== '.'))
          continue
        }
        target.release()
        target = next
      }
      if (!target.stats().isDirectory()) throw new NfsFailure(Nfsstat3.NFS3ERR_NOTDIR)
      return target.handle.data
    } finally {
      target.release()
    }
  }

  dump(): Mountlist {
    return [...this.mounts.values()]
  }

  umnt(path: string, context: RpcContext): void {
    if (this.site.serves(context)) this.mounts.delete(`${this.hostOf(context)} ${path}`)
  }

  umntall(context: RpcContext): void {
    if (!this.site.serves(context)) return
    const host = this.hostOf(context)
    for (const [key, { mlHostname }] of this.mounts) if (mlHostname === host) this.mounts.delete(key)
  }

  export(): Exports {
    return [...this.site.exports.values()].map((exported: NfsExport) => ({
      exDir: `/${toWireName(exported.name)}`,
      exGroups: (exported.hasHosts ? exported.hostNames : exported.unlistedNames()).map(grName => ({
        grName,
      })),
    }))
  }

  private hostOf({ peer }: RpcContext): string {
    return peer.replace(/:\d+$/, '')
  }
}
