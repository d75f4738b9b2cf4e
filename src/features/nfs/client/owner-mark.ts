/**
 * Shows other programs whether the owner of files in a shared folder is still running. The mark is a socket in the
 * folder, which refuses connections once its process is gone. A process ID would not work: it may be reused after a
 * restart, or in another container.
 */
import { randomBytes } from 'node:crypto'
import { type FileHandle, open, rm } from 'node:fs/promises'
import { connect, createServer, type Server } from 'node:net'

const nameOf = (id: string): string => `${id}.owner`

/** Returns a short socket path through /proc, since the kernel limits socket paths to 107 bytes. */
const pathOf = (folder: FileHandle, id: string): string => `/proc/self/fd/${folder.fd}/${nameOf(id)}`

export class OwnerMark {
  /** This owner's ID: the prefix of its file names. */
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
        server.once('error', reject).listen(pathOf(folder, id), resolve)
      })
    } catch (error) {
      await folder.close()
      throw error
    }
    server.unref()
    return new OwnerMark(id, folder, server)
  }

  /** @returns whether the process that set mark `id` is still running; if not, the mark is removed */
  async isAlive(id: string): Promise<boolean> {
    if (id === this.id) return true
    const path = pathOf(this.folder, id)
    const isListening = await new Promise<boolean>(resolve => {
      const socket = connect(path, () => resolve(true))
      socket.on('error', error => resolve(!isRefused(error)))
      socket.on('connect', () => socket.destroy())
    })
    if (!isListening) await rm(path, { force: true })
    return isListening
  }

  async remove(): Promise<void> {
    await new Promise(resolve => this.server.close(resolve))
    await this.folder.close()
  }
}

/** Only these errors show that the owner is gone; after any other, the files stay where they are. */
const isRefused = (error: NodeJS.ErrnoException): boolean =>
  error.code === 'ECONNREFUSED' || error.code === 'ENOENT'
