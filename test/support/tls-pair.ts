/** Two ends of a sealed connection on one stack's loopback, in virtual time. */

import type { Credentials } from '../../src/distributed/trust/credentials.ts'
import { TlsTrust } from '../../src/distributed/trust/tls/enable.ts'
import { tryTlsShim } from '../../src/distributed/trust/tls/shim-calls.ts'
import type { StackError } from '../../src/stack/base/errors.ts'
import { milliseconds } from '../../src/stack/base/time.ts'
import { makeTestRuntime, type TestRuntime } from '../../src/stack/checks/testing/runtime.ts'
import { InetStack } from '../../src/stack/inet/stack.ts'
import { TcpConnection } from '../../src/stack/socket/tcp/connection.ts'
import { TcpListener } from '../../src/stack/socket/tcp/listener.ts'
import type { Seal, SealOptions } from '../../src/stack/transport/trust.ts'

export type Engine = 'shim' | 'node'
/** The engines that work here. */
export const ENGINES: readonly Engine[] = tryTlsShim() === null ? ['node'] : ['shim', 'node']

/** A connection that records all that happens to it. */
export class RecordedEnd {
  readonly tcp: TcpConnection
  readonly seal: Seal | null
  readonly events: string[] = []
  error: StackError | null = null
  private readonly chunks: Buffer[] = []

  /** @param trust - null for plain text */
  constructor(tcp: TcpConnection, trust: TlsTrust | null, options: SealOptions) {
    this.tcp = tcp
    this.seal = trust?.seal(tcp.stream, options) ?? null
    if (this.seal !== null)
      this.seal.onSealed = error => this.events.push(error === null ? 'sealed' : 'not sealed')
    tcp.onEnd = () => this.events.push('end')
    tcp.onClosed = (reason, error) => {
      this.events.push(reason)
      this.error = error
    }
    this.resume()
  }

  resume(): void {
    const into = Buffer.alloc(65_536)
    this.tcp.onReadable = () => {
      for (let size = 1; size > 0;) {
        size = this.tcp.fill(into, 0, into.length)
        this.chunks.push(Buffer.from(into.subarray(0, size)))
      }
    }
  }

  get received(): Buffer {
    return Buffer.concat(this.chunks)
  }

  /** Writes all bytes as flow control allows, then calls `then`. */
  send(bytes: Uint8Array, then: () => void = () => {}): void {
    let done = 0
    const write = (): void => {
      done += this.tcp.write(bytes.subarray(done))
      this.tcp.onWritable = done < bytes.length ? write : null
      if (done === bytes.length) then()
    }
    write()
  }
}

export class TlsSite {
  readonly test: TestRuntime = makeTestRuntime({ arenaOptions: { sizeBytes: 32 * 1024 * 1024 } })
  private readonly stack = new InetStack(this.test.runtime)
  private readonly listener = TcpListener.open(this.test.runtime, { port: 443 })
  private readonly engine: Engine

  constructor(engine: Engine) {
    this.engine = engine
  }

  trust(credentials: Credentials): TlsTrust {
    return new TlsTrust(this.test.runtime, credentials, { engine: this.engine })
  }

  /** Connects both ends. The server's handshake begins with the next {@link run}. */
  pair(
    clientTrust: TlsTrust | null,
    serverTrust: TlsTrust | null,
    options: {
      readonly client?: Partial<SealOptions>
      readonly server?: Partial<SealOptions>
      readonly early?: string
    } = {},
  ): { client: RecordedEnd; server: RecordedEnd } {
    const tcp = TcpConnection.connect(this.test.runtime, { address: '127.0.0.1', port: 443 })
    const client = new RecordedEnd(tcp, clientTrust, { role: 'client', ...options.client })
    if (options.early !== undefined) client.send(Buffer.from(options.early))
    this.test.settle()
    const server = new RecordedEnd(this.listener.accept()!, serverTrust, {
      role: 'server',
      ...options.server,
    })
    return { client, server }
  }

  run(ms = 900): void {
    this.test.advance(milliseconds(ms))
  }

  /** Closes all, and checks that no block leaked and no module threw. */
  finish(): void {
    this.stack.close()
    this.test.finish()
    const fault = this.test.events.find(({ level }) => level === 'error')
    if (fault !== undefined) throw new Error(fault.text)
  }
}
