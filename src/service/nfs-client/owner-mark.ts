/**
 * Tells other programs which files of a shared folder have an owner that runs: a socket in the folder, on which the kernel refuses connections when the process is gone.
 * The number of a process would not do: after a restart, and in every container, another process may have it.
 */
import { randomBytes } from 'node:crypto'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { connect, createServer, type Server } from 'node:net'

const nameOf = (id: string): string => `${id}.owner`

/** The kernel takes paths of 107 bytes for sockets; this one is short, whatever the folder is called. */
const placeOf = (folder: FileHandle, id: string): string => `/proc/self/fd/${folder.fd}/${nameOf(id)}`

export class OwnerMark {
  /** The prefix of the names of its files. */
  readonly id: string
  private readonly folder: FileHandle
  private readonly server: Server

  private constructor(id: string, folder: FileHandle, server: Server) {
    this.id = id
    this.folder = folder
    this.server = server
  }

  static async set(path: string): Promise<OwnerMark> {
    const id = randomBytes(8).toString('hex')
    const folder = await open(path, 'r')
    const server = createServer(socket => socket.destroy())
    try {
      await new Promise<void>((resolve, reject) => {
        server.once('error', reject).listen(placeOf(folder, id), resolve)
      })
    } catch (error) {
      await folder.close()
      throw error
    }
    server.unref()
    return new OwnerMark(id, folder, server)
  }

  /** @returns whether the process that has set this mark still runs; if not, its mark is gone afterwards */
  async runs(id: string): Promise<boolean> {
    if (id === this.id) return true
    const path = placeOf(this.folder, id)
    const isAnswered = await new Promise<boolean>(resolve => {
      const socket = connect(path, () => resolve(true))
      socket.on('error', error => resolve(!isRefused(error)))
      socket.on('connect', () => socket.destroy())
    })
    if (!isAnswered) await rm(path, { force: true })
    return isAnswered
  }

  async remove(): Promise<void> {
    await new Promise(resolve => this.server.close(resolve))
    await this.folder.close()
  }
}

/** Only these errors show that the owner is gone; after any other, the files stay where they are. */
const isRefused = (error: NodeJS.ErrnoException): boolean =>
  error.code === 'ECONNREFUSED' || error.code === 'ENOENT'
