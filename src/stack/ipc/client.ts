/** Attaching to a node: `putnext/ipc`. */

import { setTimeout as delay } from 'node:timers/promises'
import { StackError } from '../base/errors.ts'
import { callGuarded } from '../base/rethrow.ts'
import { ERRNO, errnoName } from '../host/host-error.ts'
import { mapSharedMemory } from '../host/shared-memory.ts'
import { loadShim, type Shim } from '../host/shim.ts'
import { Arena } from '../streams/mblk/arena.ts'
import type { Keepalive, Runtime } from '../streams/runtime.ts'
import { rpcTransports } from '../transport/rpc-transport.ts'
import type { Channel } from './channel.ts'
import { openChannelStream, setStreamService } from './channel-stream.ts'
import { ClientLoop } from './client-loop.ts'
import { ClientPort, type Welcome } from './client-port.ts'
import { type ExitFlusher, FlushDeadline, registerExitFlush, unregisterExitFlush } from './exit-flush.ts'
import type { AttachOptions, IpcClient, PortCounters } from './interface.ts'
import { MappedChannel } from './mapped-channel.ts'
import { MappedClientSide } from './mapped-client.ts'
import { datagramDriver, portDriver } from './port-driver.ts'
import { HELLO, type Hello, isShareName, PROTOCOL_VERSION, SHARE_NAME_MAX } from './protocol.ts'
import { RingReader, RingWriter } from './ring.ts'
import { SocketChannel } from './socket-channel.ts'

const ARENA_BYTES = 32 * 1024 * 1024
const ARENA_BYTES_MIN = 1024 * 1024
const ARENA_BYTES_MAX = 2 ** 31 - 1
/** Arena size for a mapped client's bell socket, which carries only wake-ups. */
const BELL_ARENA_BYTES = 1024 * 1024
const TIMEOUT_MS = 5_000
/** Longest delay of a timer. */
const TIMEOUT_MS_MAX = 0x7fff_ffff
/** Divisor for the credit budget: the share of own or node-lent memory for data in flight beyond the initial credit. */
const CREDITS_DIVISOR = 8
const MAPPED_CREDITS_BYTES = 4 * 1024 * 1024

class Client implements IpcClient, ExitFlusher {
  readonly runtime: Runtime
  readonly mapped: boolean
  readonly node: IpcClient['node']
  readonly findName?: NonNullable<IpcClient['findName']>
  onDown: ((error: StackError) => void) | null = null
  private readonly channel: Channel
  private readonly port: ClientPort
  private readonly loop: ClientLoop
  private closing: Promise<void> | null = null

  constructor(
    loop: ClientLoop,
    port: ClientPort,
    channel: Channel,
    mapped: boolean,
    { findsNames, name, nodeVersion, pid, rpcTransport }: Welcome,
  ) {
    this.loop = loop
    this.runtime = loop.runtime
    this.port = port
    this.channel = channel
    this.mapped = mapped
    this.node = { name, version: nodeVersion, pid }
    if (rpcTransport !== undefined) rpcTransports.set(loop.runtime, rpcTransport)
    if (findsNames === true)
      this.findName = (name, family = 0) => port.names.lookUp({ name, family }, this.keepalive)
    port.onWelcome = null
    // The port alone must not keep the program running; its sockets do.
    channel.ref(false)
    port.onDown = error => {
      unregisterExitFlush(this)
      callGuarded(() => this.onDown?.(error))
    }
    registerExitFlush(this)
  }

  get counters(): PortCounters {
    return this.channel.counters
  }

  get keepalive(): Keepalive {
    return this.loop.holds.sockets
  }

  ref(): void {
    this.loop.hold(true)
  }

  unref(): void {
    this.loop.hold(false)
  }

  close(): Promise<void> {
    this.closing ??= this.end()
    return this.closing
  }

  private async end(): Promise<void> {
    const { port, channel } = this
    port.onDown = null
    this.closeStreams()
    this.loop.run()
    // Wait while the node accepts the remaining data of gracefully closed streams.
    for (const deadline = new FlushDeadline(); deadline.shouldWait(this.remaining); this.loop.run())
      await delay(1)
    // The caller may be `onDown` or a listener, within a turn. No other turn can run until that has ended.
    await Promise.resolve()
    unregisterExitFlush(this)
    teardown(this.loop, port, channel)
  }

  private closeStreams(): void {
    for (const stream of [...this.runtime.streams])
      if (['tcp', 'udp'].includes(stream.bottom.info.name)) stream.close()
  }

  // ---- as the process exits

  leave(): void {
    const { channel } = this
    this.closeStreams()
    channel.recheck()
    // Serve twice, to read and then to send, because the program may be exiting from within the run queue.
    channel.serve()
    channel.serve()
  }

  get remaining(): number {
    return this.channel.waitingBytes + this.port.streamCount
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}

function teardown(loop: ClientLoop, port: ClientPort, channel: Channel | null): void {
  const { runtime } = loop
  channel?.close()
  port.end(new StackError('ERR_STREAM_CLOSED', 'the port was closed'))
  while (runtime.turn());
  port.stop()
  for (const stream of [...runtime.streams]) stream.close()
  loop.close()
}

/**
 * Connects to a node in another process, and returns an object that you use in place of the node. The node must have
 * the key `ipc` in its configuration.
 * @param path - the port's path: `putnext node run FILE --ipc PATH`
 * @throws StackError `ERR_BAD_ARGUMENT` for an invalid option, `ERR_NOT_FOUND` if nothing listens, `ERR_ACCESS` for
 * another user's node, `ERR_NOT_SUPPORTED` if the node shares no memory, `ERR_BUSY` for too many clients,
 * `ERR_TIMED_OUT`, `ERR_PROTOCOL` if the socket is not a port of this version, `ERR_SHIM_MISSING`
 * @example
 * ```js
 * import { attach } from 'putnext/ipc'
 * import { connect, createServer } from 'putnext/net'
 * import { checkNodeConfig, Node } from 'putnext/node'
 *
 * const path = `/tmp/putnext-example-${process.pid}.ipc`
 * const node = await Node.start(checkNodeConfig({ version: 1, name: 'n1', ipc: path }))
 * createServer(node, socket => socket.end('hello')).listen(7000, async () => {
 *   const client = await attach(path)
 *   connect(client, 7000, '127.0.0.1')
 *     .on('data', data => console.log(`${data}`))
 *     .on('close', () => client.close().then(() => node.close()))
 * })
 * ```
 * Output:
 * ```text
 * hello
 * ```
 */
export async function attach(path: string, options: AttachOptions = {}): Promise<IpcClient> {
  assertOptions(path, options)
  const first = await attachAt(path, options)
  const client = typeof first === 'string' ? await attachAt(first, options) : first
  if (typeof client === 'string')
    throw new StackError('ERR_PROTOCOL', `the port ${first} passes its clients on`)
  return client
}

/** @returns the path of another port, if the node has placed the client there */
async function attachAt(path: string, options: AttachOptions): Promise<IpcClient | string> {
  const shim = options.shim ?? loadShim()
  const { mapped = false, timeoutMs = TIMEOUT_MS, share, exclusive = false } = options
  const fd = connect(shim, path)
  const memory = await receiveMemoryFd(shim, fd, timeoutMs)
  if (!mapped && memory >= 0) shim.fdClose(memory)
  const sizeBytes = mapped ? BELL_ARENA_BYTES : (options.arenaBytes ?? ARENA_BYTES)
  const loop = new ClientLoop(shim, new Arena({ sizeBytes }))
  const { stream, q } = openChannelStream(loop.runtime, `ipc:${path}`)
  const port = new ClientPort(loop.runtime, q, Math.floor(sizeBytes / CREDITS_DIVISOR))
  let channel: SocketChannel | null = null
  try {
    channel = new SocketChannel(
      { shim, arenaId: loop.arenaId, runtime: loop.runtime, run: () => loop.run() },
      fd,
      q,
      port,
    )
    port.channel = channel
    setStreamService(stream, channelService(channel))
    const welcome = await sendHello(
      port,
      { mapped, ...(share === undefined ? {} : { share, exclusive }) },
      timeoutMs,
    )
    if (welcome.movesTo !== undefined) {
      teardown(loop, port, channel)
      return welcome.movesTo
    }
    if (welcome.mapped !== null && mapped) return mappedClient(shim, loop, port, channel, memory, welcome)
    registerDrivers(loop.runtime, port)
    return new Client(loop, port, channel, false, welcome)
  } catch (error) {
    teardown(loop, port, channel)
    throw error
  } finally {
    if (mapped && memory >= 0) shim.fdClose(memory)
  }
}

/** Validates the options before anything is opened. @throws StackError `ERR_BAD_ARGUMENT` */
function assertOptions(path: unknown, { mapped, arenaBytes, timeoutMs, share }: AttachOptions): void {
  if (share !== undefined && !isShareName(share))
    throw new StackError('ERR_BAD_ARGUMENT', `"share" is a name of 1 to ${SHARE_NAME_MAX} characters`)
  const isInRange = (value: unknown, least: number, most: number): boolean =>
    value === undefined || (typeof value === 'number' && value >= least && value <= most)
  const wrong =
    typeof path !== 'string' || path === ''
      ? 'the path of a port is text'
      : mapped !== undefined && typeof mapped !== 'boolean'
        ? '"mapped" is true or false'
        : !isInRange(arenaBytes, ARENA_BYTES_MIN, ARENA_BYTES_MAX) || !Number.isInteger(arenaBytes ?? 0)
          ? '"arenaBytes" is 1 MiB to 2 GiB'
          : isInRange(timeoutMs, 1, TIMEOUT_MS_MAX)
            ? null
            : '"timeoutMs" is 1 to 2147483647'
  if (wrong !== null) throw new StackError('ERR_BAD_ARGUMENT', wrong)
}

/**
 * Receives the descriptor of the node's shared memory, which comes with its first byte. @returns negative if the node
 * shares none
 */
async function receiveMemoryFd(shim: Shim, fd: number, timeoutMs: number): Promise<number> {
  const peer = new Int32Array(2)
  const own = process.geteuid?.() ?? -1
  // Read the peer's credentials now, because the node refuses other users by closing the socket.
  const isOtherUser = shim.unixPeer(fd, peer) === 0 && peer[1] !== own && own !== 0
  for (const end = performance.now() + timeoutMs; ;) {
    const memory = shim.receiveDescriptor(fd)
    if (memory >= 0 || memory === -ERRNO.EBADMSG) return memory
    const late = performance.now() > end
    if (memory === -ERRNO.EAGAIN && !late) await delay(1)
    else {
      shim.fdClose(fd)
      if (late) throw timeoutError(timeoutMs)
      if (isOtherUser) throw new StackError('ERR_ACCESS', "the port is another user's", { hint: OWNER_HINT })
      throw new StackError('ERR_BUSY', 'the node has no room for one more client')
    }
  }
}

/** Builds a client on the node's shared memory. The original loop and socket become the bell for wake-ups. */
function mappedClient(
  shim: Shim,
  bellLoop: ClientLoop,
  bellPort: ClientPort,
  bell: SocketChannel,
  memory: number,
  welcome: Welcome,
): Client {
  const { arenaBytes, toClient, toNode, grants } = welcome.mapped!
  const arena = new Arena({ memory: mapSharedMemory(shim, memory, arenaBytes), blocks: grants })
  const loop = new ClientLoop(shim, arena)
  const { stream, q } = openChannelStream(loop.runtime, 'ipc')
  const side = new MappedClientSide(arena)
  const port = new ClientPort(loop.runtime, q, MAPPED_CREDITS_BYTES, side)
  port.applyWelcome(welcome)
  const context = { words: arena.words, now: () => shim.now(), run: () => loop.run() }
  const rings = { writer: new RingWriter(arena.words, toNode), reader: new RingReader(arena.words, toClient) }
  const channel = new MappedChannel(context, bell, q, rings, side, port)
  side.onReturn = () => channel.scheduleReturns()
  side.onBlock = (stream, bytes) => port.onBlockReturned(stream, bytes)
  port.channel = channel
  setStreamService(stream, channelService(channel))
  registerDrivers(loop.runtime, port)
  loop.onClose = () => teardown(bellLoop, bellPort, bell)
  return new Client(loop, port, channel, true, welcome)
}

function registerDrivers({ registry }: Runtime, port: ClientPort): void {
  registry.register(portDriver(port))
  registry.register(datagramDriver(port))
}

function channelService(channel: Channel): Parameters<typeof setStreamService>[1] {
  return {
    serve: () => channel.serve(),
    counters: channel.counters,
    describe: () => ({ waitingBytes: channel.waitingBytes }),
  }
}

function connect(shim: Shim, path: string): number {
  const fd = shim.unixConnect(path)
  if (fd >= 0) return fd
  const errno = -fd
  const name = errnoName(errno)
  if (errno === ERRNO.ENOENT || errno === ERRNO.ECONNREFUSED)
    throw new StackError('ERR_NOT_FOUND', `no node listens on ${path} (${name})`, {
      hint: 'start one with "putnext node run FILE --ipc PATH"',
    })
  if (errno === ERRNO.EACCES || errno === ERRNO.EPERM)
    throw new StackError('ERR_ACCESS', `the port ${path} is another user's`, {
      hint: OWNER_HINT,
    })
  if (errno === ERRNO.EAGAIN)
    throw new StackError('ERR_BUSY', `the port ${path} has no room for one more client`)
  throw new StackError('ERR_HOST', `cannot attach to ${path} (${name})`)
}

const OWNER_HINT = 'run as the user who started the node'

function timeoutError(timeoutMs: number): StackError {
  return new StackError('ERR_TIMED_OUT', `the node did not answer within ${timeoutMs} ms`, {
    hint: 'is the path the one of "--ipc", not of the control port, and does the node run?',
  })
}

/** Sends the hello, and waits for the answer. */
function sendHello(port: ClientPort, hello: Omit<Hello, 'version'>, timeoutMs: number): Promise<Welcome> {
  return new Promise((resolve, reject) => {
    const late = setTimeout(() => reject(timeoutError(timeoutMs)), timeoutMs)
    port.onWelcome = reply => {
      clearTimeout(late)
      if (reply instanceof StackError) reject(reply)
      else resolve(reply)
    }
    port.sendText(0, HELLO, 0, { version: PROTOCOL_VERSION, ...hello })
  })
}
