/**
 * Checks the stack argument of `putnext/net` functions, so that code written for node:net, which omits it, fails at the
 * call.
 */
import { requireNode } from '../../base/other-runtime.ts'
import { coded, received } from '../coded-error.ts'
import type { SocketHost } from '../host.ts'

const SHAPES = {
  connect: 'connect(node, port, host), or use netOn(node)',
  createServer: 'createServer(node, listener), or use netOn(node)',
  Socket: 'new Socket(node), or use netOn(node)',
  Server: 'new Server(node, listener), or use netOn(node)',
  netOn: 'netOn(node)',
  createAgent: 'createAgent(node, options)',
  createSecureAgent: 'createSecureAgent(node, options)',
  connectTls: 'connectTls(node, options)',
  createUndiciConnector: 'createUndiciConnector(node, options)',
} as const

/**
 * @param call - name of the called function, for the message
 * @returns the stack
 * @throws TypeError `ERR_INVALID_ARG_TYPE` if `host` is not a stack; StackError `ERR_NOT_SUPPORTED` under Bun and Deno
 */
export function checkStack(host: SocketHost, call: keyof typeof SHAPES): SocketHost {
  requireNode('putnext/net', process.versions)
  const runtime: unknown = typeof host === 'object' ? host?.runtime : undefined
  if (typeof runtime === 'object' && runtime !== null && 'arena' in runtime) return host
  const message = `the first argument is the stack: ${SHAPES[call]}. ${received(host)}`
  throw coded(TypeError, 'ERR_INVALID_ARG_TYPE', message)
}
