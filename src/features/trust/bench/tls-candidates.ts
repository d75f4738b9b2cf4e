/** The two candidates of `bench tls`, as server and as client: the module `tls` on a stack, and Node's own `tls`. */
import { once } from 'node:events'
import tls from 'node:tls'
import type { CertifiedKey } from '../../../distributed/trust/credentials.ts'
import { OPENSSL_OPTIONS, SUITES } from '../../../distributed/trust/tls/engine.ts'
import { TcpConnection } from '../../../stack/socket/tcp/connection.ts'
import { TcpListener } from '../../../stack/socket/tcp/listener.ts'
import { freemsg } from '../../../stack/streams/mblk/alloc.ts'
import { messageBytes } from '../../../stack/streams/mblk/message.ts'
import type { Runtime } from '../../../stack/streams/runtime.ts'
import type { Trust } from '../../../stack/transport/trust.ts'

const PORT = 4_433
const CHUNK = Buffer.alloc(64 * 1024, 0x78)
/** Chunks that Node's client writes before it yields to the event loop. */
const CHUNKS_PER_TURN = 4

export interface TlsIdentity extends CertifiedKey {
  readonly roots: string
}

export interface TlsCandidate {
  /** Accepts connections, and discards their data. @returns a function that gives the bytes received so far */
  serve(): Promise<() => number>
  /** Sends on one connection until the process ends. @param onEnd - called if the connection ends before */
  flood(address: string, onEnd: () => void): void
  /** Connects, and closes in order once both ends have finished the handshake. */
  handshake(address: string): Promise<void>
}

export function stackCandidate(runtime: Runtime, trust: Trust): TlsCandidate {
  const settings = { noDelay: true }
  const connect = (address: string): TcpConnection => {
    const tcp = TcpConnection.connect(runtime, { address, port: PORT, settings })
    trust.seal(tcp.stream, { role: 'client', serverName: address })
    return tcp
  }
  return {
    async serve() {
      let bytes = 0
      const accept = (tcp: TcpConnection): void => {
        trust.seal(tcp.stream, { role: 'server' })
        tcp.onReadable = () => {
          for (let mp = tcp.getmsg(); mp !== null; mp = tcp.getmsg()) {
            bytes += messageBytes(mp)
            freemsg(mp)
          }
        }
        tcp.onEnd = tcp.onClosed = () => tcp.close()
      }
      const listener = TcpListener.open(runtime, { port: PORT, settings })
      listener.onConnection = () => {
        for (let tcp = listener.accept(); tcp !== null; tcp = listener.accept()) accept(tcp)
      }
      return () => bytes
    },
    flood(address, onEnd) {
      const tcp = connect(address)
      tcp.onEnd = tcp.onClosed = onEnd
      const released = (): void => {}
      tcp.onWritable = () => {
        while (tcp.sendOwned(CHUNK, released));
      }
      tcp.onWritable()
    },
    handshake: address =>
      new Promise((resolve, reject) => {
        const tcp = connect(address)
        tcp.shutdown()
        tcp.onClosed = (_reason, error) => {
          tcp.close()
          if (error === null) resolve()
          else reject(error)
        }
      }),
  }
}

/**
 * With the same certificates, cipher and options as ours, and one context for all connections. Node verifies the peer's
 * chain in each handshake, whereas Putnext remembers the chains that it has verified.
 */
export function nodeCandidate({ key, chain, roots }: TlsIdentity): TlsCandidate {
  const options = { key, cert: chain, ca: roots, ciphers: SUITES, secureOptions: OPENSSL_OPTIONS }
  const secureContext = tls.createSecureContext(options)
  const connect = (host: string) => tls.connect({ host, port: PORT, secureContext }).setNoDelay()
  return {
    async serve() {
      let bytes = 0
      const server = tls.createServer({ ...options, requestCert: true, noDelay: true }, socket => {
        socket.on('error', () => socket.destroy())
        socket.on('data', (chunk: Buffer) => {
          bytes += chunk.length
        })
      })
      await once(server.listen(PORT), 'listening')
      return () => bytes
    },
    flood(address, onEnd) {
      const socket = connect(address).on('error', onEnd).on('close', onEnd)
      const writeMore = (): void => {
        for (let left = CHUNKS_PER_TURN; left > 0; left--) if (!socket.write(CHUNK)) return
        setImmediate(writeMore)
      }
      socket.on('drain', writeMore).once('secureConnect', writeMore)
    },
    async handshake(address) {
      const socket = connect(address).resume()
      await once(socket, 'secureConnect')
      await once(socket.end(), 'close')
    },
  }
}
