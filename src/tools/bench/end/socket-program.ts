/** The sending program of a benchmark, on Node's `net.Socket` or ours. */
import { once } from 'node:events'
import type { Socket } from 'node:net'
import { StackError } from '../../../stack/base/errors.ts'
import type { CopiesCheck } from '../copies/copies-result.ts'
import { type LoadSeconds, RoundTrips, type RoundTripTimes } from '../harness/loads.ts'
import type { MeasuredProgram, MessageSender } from './message-program.ts'
import { CHECK_BYTES, Digest, patternBytes } from './pattern.ts'
import { type NetModule, PORT_DIGEST, PORT_DISCARD, PORT_ECHO } from './services.ts'

const PATTERN_BYTES = 4 * 1024 * 1024
/** Minimum bytes written before yielding to the event loop. */
const TURN_BYTES = 256 * 1024

export class SocketProgram implements MeasuredProgram {
  private readonly net: NetModule
  private readonly host: string
  private readonly portOf: (port: number) => number
  private readonly pattern: Buffer
  private bulk: Socket | null = null

  /**
   * @param portOf - maps a service's usual port to its actual port
   * @param patternSize - size in bytes of the buffer that is sent in rotation
   */
  constructor(net: NetModule, host: string, portOf: (port: number) => number, patternSize = PATTERN_BYTES) {
    this.net = net
    this.host = host
    this.portOf = portOf
    this.pattern = Buffer.from(patternBytes(patternSize).buffer)
  }

  /** Ignores the `way` argument: a socket has only one way to write. */
  async send(bytes: number): Promise<MessageSender> {
    this.bulk ??= await this.open(PORT_DISCARD)
    const socket = this.bulk
    const parts = Math.max(1, Math.min(1_024, Math.floor(this.pattern.length / bytes)))
    const all = Array.from({ length: parts }, (_, i) => this.pattern.subarray(i * bytes, (i + 1) * bytes))
    let next = 0
    let stopped = false
    const more = (): void => {
      // Bound the loop: if the reader keeps up, every write succeeds at once and the loop would never end.
      for (let left = TURN_BYTES; !stopped && left > 0; left -= bytes) {
        const taken = socket.write(all[next]!)
        if (++next === parts) next = 0
        if (!taken) return
      }
      if (!stopped) setImmediate(more)
    }
    socket.on('drain', more)
    more()
    const stop = (): void => {
      stopped = true
      socket.off('drain', more)
    }
    const pendingBytes = (): number => {
      if (!socket.writable) throw new StackError('ERR_HOST', 'a connection ended during the measurement')
      return socket.writableLength
    }
    return { bytes: () => [socket.bytesWritten - socket.writableLength], pendingBytes, stop }
  }

  async check(): Promise<CopiesCheck> {
    const socket = await this.open(PORT_DIGEST)
    const data = patternBytes(CHECK_BYTES)
    const digest = new Digest()
    digest.add(data, 0, data.length)
    const reply = await socket.end(data).toArray()
    return { bytes: digest.bytes, sent: digest.text(), arrived: reply.join('') }
  }

  async pingpong(times: LoadSeconds): Promise<RoundTripTimes> {
    const socket = await this.open(PORT_ECHO)
    const byte = Buffer.from('x')
    const trips = new RoundTrips(times)
    await new Promise<void>((resolve, reject) => {
      socket.on('data', () => {
        if (trips.next()) socket.write(byte)
        else resolve()
      })
      socket.on('error', reject)
      socket.write(byte)
    })
    socket.destroy()
    return trips.result()
  }

  private async open(port: number): Promise<Socket> {
    const socket = this.net.connect({ host: this.host, port: this.portOf(port), noDelay: true })
    await once(socket, 'connect')
    return socket
  }
}
