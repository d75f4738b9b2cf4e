/** SOCKS 5: a proxy, and a client of one. */
export { serveProxy } from './proxy.ts'
export { connectSocks } from './socks5.ts'
