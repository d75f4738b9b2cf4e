/** Zero-copy TCP for programs, one level below `net.Socket` and `net.Server`. */
export type {
  TcpConnectOptions,
  TcpListenOptions,
} from '../transport/tcp-options.ts'
export * from './tcp-connection.ts'
export * from './tcp-listener.ts'
