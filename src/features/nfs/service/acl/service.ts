/** Lets clients read and set the access control lists of files. */
import { XdrBytes } from '../../../../distributed/rpc/xdr/bytes.ts'
import type { CacheLeases } from '../cache/service.ts'
import { afterChange, NfsFailure } from '../failure.ts'
import { syncPathDescriptor } from '../file/host-files.ts'
import { fattr3Xdr, Nfsstat3 } from '../protocol/nfs3-types.ts'
import type { CallTarget, NfsSite } from '../site.ts'
import {
  type AclGetResult,
  type AclLists,
  type AclSetResult,
  type AclV3Service,
  HAS_ACCESS,
  HAS_ACCESS_COUNT,
  HAS_DEFAULT,
  HAS_DEFAULT_COUNT,
  TAG_DEFAULT,
} from './acl-types.ts'
import { type Acl, aclOfMode, fromWire, readAcl, TAG, toWire, writeAcl } from './entries.ts'

const ALL_PARTS = HAS_ACCESS | HAS_ACCESS_COUNT | HAS_DEFAULT | HAS_DEFAULT_COUNT

export function aclProcedures(site: NfsSite, leases: CacheLeases): AclV3Service {
  const refuse = (status: number): AclSetResult => ({ status, attributes: null })
  return {
    get: (data, mask, context) =>
      site.answer<AclGetResult>(
        { data },
        context,
        async file => ({
          status: 0,
          found: { attributes: attributesOf(file), lists: await readLists(file, mask) },
        }),
        refuse,
      ),
    set: (data, lists, context) =>
      leases.change([{ data }], context, () =>
        site.answer({ data }, context, file => set(file, lists), refuse),
      ),
  }
}

const xdrBytes = new XdrBytes()

function attributesOf(file: CallTarget): Uint8Array | null {
  const found = file.attributes()
  return found.attributesFollow ? xdrBytes.encode(fattr3Xdr, found.attributes) : null
}

async function readLists(file: CallTarget, mask: number): Promise<AclLists> {
  if ((mask & ~ALL_PARTS) !== 0) throw new NfsFailure(Nfsstat3.NFS3ERR_INVAL)
  const stats = file.stats()
  const owners: Record<number, bigint> = { [TAG.owner]: stats.uid, [TAG.owningGroup]: stats.gid }
  const wire = (acl: Acl, flag: number): Acl =>
    toWire(acl).map(({ tag, id, rights }) => ({
      tag: tag | flag,
      id: tag === TAG.user || tag === TAG.group ? id : Number(owners[tag] ?? 0),
      rights,
    }))
  const own = await readAcl(file.fd, 'access')
  const access = wire(own.length > 0 ? own : aclOfMode(Number(stats.mode)), 0)
  const defaults = wire(stats.isDirectory() ? await readAcl(file.fd, 'default') : [], TAG_DEFAULT)
  return {
    mask,
    accessCount: access.length,
    access: mask & HAS_ACCESS ? access : [],
    defaultCount: defaults.length,
    defaults: mask & HAS_DEFAULT ? defaults : [],
  }
}

async function set(file: CallTarget, { mask, access, defaults }: AclLists): Promise<AclSetResult> {
  await file.locate()
  file.requireChangeable()
  file.begin()
  if (mask & HAS_ACCESS) await writeAcl(file.caller, file.fd, 'access', fromWire(access))
  // Linux removes a default list by leaving it out.
  if (file.stats().isDirectory()) await writeAcl(file.caller, file.fd, 'default', fromWire(defaults))
  await afterChange(syncPathDescriptor(file.fd))
  return { status: Nfsstat3.NFS3_OK, attributes: attributesOf(file) }
}
