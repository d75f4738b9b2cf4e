/** The calls of `local-user.mjs`, made as the kernel's client makes them: names are looked up one by one. */
import { XdrOpaque } from '../../../src/distributed/rpc/xdr/index.ts'
import {
  ACCESS3_MODIFY,
  ACCESS3_READ,
  Createmode3,
  type Diropargs3,
  Ftype3,
  type NfsFh3,
  Nfsstat3,
  type NfsV3Client,
  type Sattr3,
  TimeHow,
} from '../../../src/features/nfs/service/protocol/nfs3-types.ts'
import { NOTHING_SET } from './file-site.ts'

export interface PathCall {
  readonly call: string
  readonly uid: number
  readonly gids: readonly number[]
  readonly path: string
  readonly other: string
  readonly a: number
  readonly b: number
}

class Refusal extends Error {}

/** @throws the name of the status, as errno has it */
export async function ok<R extends { readonly status: number }>(
  call: Promise<R>,
): Promise<Extract<R, { readonly resok: unknown }>['resok']> {
  const answer = await call
  if ('resok' in answer) return answer.resok as never
  const [name] = Object.entries(Nfsstat3).find(([, status]) => status === answer.status)!
  throw new Refusal(name.replace('NFS3ERR_', 'E'))
}

export class PathCalls {
  readonly nfs: NfsV3Client
  private readonly root: NfsFh3

  constructor(nfs: NfsV3Client, root: NfsFh3) {
    this.nfs = nfs
    this.root = root
  }

  /** @returns the result as text, or the name of the error */
  make(call: PathCall): Promise<string> {
    return this.attempt(call).then(
      result => (typeof result === 'object' ? 'done' : String(result)),
      error => {
        if (error instanceof Refusal) return error.message
        throw error
      },
    )
  }

  async handleOf(path: string): Promise<NfsFh3> {
    let dir = this.root
    for (const name of path.split('/')) dir = (await ok(this.nfs.lookup({ what: { dir, name } }))).object
    return dir
  }

  async read(file: NfsFh3): Promise<string> {
    const { data } = await ok(this.nfs.read({ file, offset: 0, count: 4_096 }))
    const text = Buffer.from(data.toBytes()).toString('latin1')
    data.free()
    return text
  }

  async write(file: NfsFh3, text: string, offset = 0): Promise<number> {
    const data = XdrOpaque.of(Buffer.from(text))
    return (await ok(this.nfs.write({ file, offset, count: text.length, stable: 0, data }))).count
  }

  set(object: NfsFh3, wanted: Partial<Sattr3>): Promise<unknown> {
    const newAttributes = { ...NOTHING_SET, ...wanted }
    return ok(this.nfs.setattr({ object, newAttributes, guard: { check: false } }))
  }

  private async attempt({ call, uid, path, other, a, b }: PathCall): Promise<unknown> {
    const { nfs } = this
    const attributes = { ...NOTHING_SET, mode: { setIt: true, mode: a } } as const
    switch (call) {
      case 'create':
        return ok(
          nfs.create({
            where: await this.placeOf(path),
            how: { mode: Createmode3.GUARDED, objAttributes: attributes },
          }),
        )
      case 'mkdir':
        return ok(nfs.mkdir({ where: await this.placeOf(path), attributes }))
      case 'symlink':
        return ok(
          nfs.symlink({
            where: await this.placeOf(path),
            symlink: { symlinkAttributes: NOTHING_SET, symlinkData: 'target' },
          }),
        )
      case 'link':
        return ok(nfs.link({ file: await this.handleOf(path), link: await this.placeOf(other) }))
      case 'rename':
        return ok(nfs.rename({ from: await this.placeOf(path), to: await this.placeOf(other) }))
      case 'unlink':
        return ok(nfs.remove({ object: await this.placeOf(path) }))
      case 'rmdir':
        return ok(nfs.rmdir({ object: await this.placeOf(path) }))
      case 'write':
        return this.write(await this.open(path, uid, ACCESS3_MODIFY), 'text', a)
      case 'truncate':
        return this.set(await this.open(path, uid, ACCESS3_MODIFY), {
          size: { setIt: true, size: a },
          mtime: { setIt: TimeHow.SET_TO_SERVER_TIME },
        })
      case 'read':
        return this.read(await this.open(path, uid, ACCESS3_READ))
      case 'list': {
        const asked = {
          dir: await this.handleOf(path),
          cookie: 0n,
          cookieverf: new Uint8Array(8),
          count: 4_096,
        }
        const { entries } = (await ok(nfs.readdir(asked))).reply
        return entries
          .map(({ name }) => name)
          .filter(name => !name.startsWith('.'))
          .sort()
          .join()
      }
      case 'chmod':
        return this.set(await this.handleOf(path), attributes)
      case 'chown':
        return this.set(await this.handleOf(path), {
          uid: a < 0 ? { setIt: false } : { setIt: true, uid: a },
          gid: b < 0 ? { setIt: false } : { setIt: true, gid: b },
        })
      default:
        return this.set(await this.handleOf(path), {
          atime: { setIt: TimeHow.SET_TO_CLIENT_TIME, atime: { seconds: a, nseconds: 0 } },
          mtime: { setIt: TimeHow.SET_TO_CLIENT_TIME, mtime: { seconds: b, nseconds: 0 } },
        })
    }
  }

  /** A client checks that it may enter a directory before it sends a name in it. */
  private async placeOf(path: string): Promise<Diropargs3> {
    const at = path.lastIndexOf('/')
    const dir = await this.handleOf(path.slice(0, at))
    await ok(this.nfs.lookup({ what: { dir, name: '.' } }))
    return { dir, name: path.slice(at + 1) }
  }

  /**
   * The server lets owners read and write, and lets everybody read what they may run (RFC 1813 §4.4), so there the client
   * decides by ACCESS. In all other cases the call itself has to be refused.
   */
  private async open(path: string, uid: number, right: number): Promise<NfsFh3> {
    const object = await this.handleOf(path)
    const { access, objAttributes } = await ok(this.nfs.access({ object, access: right }))
    if (!objAttributes.attributesFollow) throw new Error('no attributes')
    const { type, mode, uid: owner } = objAttributes.attributes
    const isLeftToClient =
      owner === uid || (right === ACCESS3_READ && ((mode & 0o111) !== 0 || type === Ftype3.NF3DIR))
    const isWrittenDirectory = type === Ftype3.NF3DIR && right === ACCESS3_MODIFY
    if (access !== right && isLeftToClient && !isWrittenDirectory) throw new Refusal('EACCES')
    return object
  }
}
