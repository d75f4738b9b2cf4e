/** The simulated TCP port of a real server. It is open while the server's own socket listens. */
import { existsSync, readFileSync } from 'node:fs'
import net from 'node:net'
import { resolve } from 'node:path'
import type { Untyped } from '../patches.ts'
import type { ServerDescription, ServerPlace } from './description.ts'

/** A listener in `/proc/net/unix`, with the path to which it was bound. */
const LISTENER = /^\S+ \S+ \S+ 00010000 \S+ \S+ +\d+ (.+)$/gm

/** A trial connection would not do: the server would count it, and PostgreSQL would start a process for it. */
function isListed({ data, socket }: ServerPlace): boolean {
  const listeners = [...readFileSync('/proc/net/unix', 'utf8').matchAll(LISTENER)]
  return listeners.some(([, path]) => resolve(data, path!) === socket)
}

export class ServerPort {
  private readonly description: ServerDescription
  private readonly workspace: ServerPlace
  private readonly accept: (socket: net.Socket) => void
  private listener: net.Server | undefined
  private hasListened = false
  private shouldBeOpen = false

  constructor(description: ServerDescription, workspace: ServerPlace, accept: (socket: net.Socket) => void) {
    this.description = description
    this.workspace = workspace
    this.accept = accept
  }

  /**
   * Reads the state of the server's socket. It must run outside incarnations, while the server rests.
   * @param isSteady - true from the ready line until a stop. The kernel's table is too slow to read for each request.
   */
  inspect(isSteady: boolean): void {
    const { workspace } = this
    // The table can skip a line when other sockets close while it is read.
    const isListening =
      existsSync(workspace.socket) && (isSteady || isListed(workspace) || isListed(workspace))
    this.hasListened ||= isListening
    // The first client of a server that is ready without its socket gets the diagnosis.
    this.shouldBeOpen = isListening || (isSteady && !this.hasListened)
  }

  /** Opens or closes the port. It must run in the host's incarnation. */
  update(): void {
    if (this.shouldBeOpen === (this.listener !== undefined)) return
    this.listener?.close()
    this.listener = this.shouldBeOpen
      ? net
          .createServer({ allowHalfOpen: true, noDelay: true }, this.onConnection)
          .listen(this.description.port)
      : undefined
  }

  private readonly onConnection = (socket: net.Socket): void => {
    const { keepAlive } = this.description
    if (!this.hasListened)
      throw new Error(`the server's socket ${this.workspace.socket} cannot be opened (ENOENT)`)
    // Early releases of Node 26 do not pass the interval and the count to the handle.
    if (keepAlive)
      (socket as Untyped)._handle.setKeepAlive(true, keepAlive.idle, keepAlive.interval, keepAlive.count)
    this.accept(socket)
    if (this.description.checkInput) socket.on('data', bytes => this.description.checkInput!(bytes as Buffer))
  }
}
