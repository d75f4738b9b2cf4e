/** Connections on an endpoint: to open them, and to listen for them. */
export { type AddressRace, connectFirst, resolveName } from './connect-name.ts'
export { listenDriver, setListenDriver } from './listen-driver.ts'
export * from './stream-listener.ts'
export { TcpConnection } from './tcp-connection.ts'
