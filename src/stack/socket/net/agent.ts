/**
 * Agents for node:http and node:https on our stack. Node's own `createConnection` chooses the proxy, builds its tunnel
 * and resumes TLS sessions; only the socket that it opens is ours.
 */

import type { Agent, AgentOptions } from 'node:http'
import https from 'node:https'
import net from 'node:net'
import type { SocketHost } from '../host.ts'
import { whileReplaced } from '../while-replaced.ts'
import { fromRequest } from './arguments.ts'
import { connect } from './socket.ts'
import { checkStack } from './stack.ts'
import { withTlsOn } from './tls.ts'

/** An `import` would load all of undici, as host/node-http.ts explains. */
const http = process.getBuiltinModule('node:http')

type Connect = (this: unknown, ...args: unknown[]) => net.Socket

/** An agent's options for a new connection. */
interface AgentRequest {
  readonly _agentKey?: string
  readonly socket?: unknown
  readonly blockList?: unknown
}

const isObject = (value: unknown): value is AgentRequest => typeof value === 'object' && value !== null

/** A program that calls `createConnection` itself may pass the options of a request, also after a port. */
function forSocket(argument: unknown, at: number): unknown {
  if (!isObject(argument) || argument._agentKey !== undefined) return argument
  return at === 0 ? fromRequest(argument) : { ...argument, path: undefined }
}

/** Calls an agent's `createConnection`, and puts the socket that it opens on the stack. */
function connectOn(host: SocketHost, create: Connect, agent: unknown, given: readonly unknown[]): net.Socket {
  const args = given.map(forSocket)
  let isTaken = false
  // Only the first call is the agent's. A `lookup` of the program may open sockets of its own.
  const replacement = (nodes: Connect): Connect =>
    function (...args) {
      if (isTaken) return nodes.apply(this, args)
      isTaken = true
      return connect(host, ...(args as [never]))
    }
  return withTlsOn(host, args.find(isObject) ?? {}, () =>
    whileReplaced(net, 'connect', replacement, () =>
      whileReplaced(net, 'createConnection', replacement, () => create.apply(agent ?? {}, args)),
    ),
  )
}

/** Caches one class per stack, so that a change to its prototype applies to all of that stack's agents, as in Node. */
function cachePerStack<Class>(make: (host: SocketHost) => Class): (host: SocketHost) => Class {
  const cache = new WeakMap<SocketHost, Class>()
  return host => cache.getOrInsertComputed(host, make)
}

/**
 * Returns the agent class of a stack. The class is bound to the stack, since for `agent: false` Node constructs it
 * without arguments. The constructor also accepts the stack as its first argument.
 */
const agentOf = cachePerStack(
  (host): (new (options?: AgentOptions) => Agent) =>
    class StackAgent extends http.Agent {
      constructor(...args: unknown[]) {
        super(args.find(arg => arg !== host) as AgentOptions)
      }

      override createConnection(...args: readonly unknown[]): net.Socket {
        return connectOn(host, createPlain, this, args)
      }
    },
)

const secureAgentOf = cachePerStack(
  (host): (new (options?: https.AgentOptions) => https.Agent) =>
    class SecureStackAgent extends https.Agent {
      constructor(...args: unknown[]) {
        super(args.find(arg => arg !== host) as https.AgentOptions)
      }

      override createConnection(...args: readonly unknown[]): net.Socket {
        return connectOn(host, createSecure, this, args)
      }
    },
)

const createPlain = http.Agent.prototype.createConnection as Connect
const createSecure = https.Agent.prototype.createConnection as Connect

/** Creates an agent for `http.request` that connects through a stack. It accepts the options of `http.Agent`. */
export function createAgent(host: SocketHost, options?: AgentOptions): Agent {
  return new (agentOf(checkStack(host, 'createAgent')))(options)
}

/** Like {@link createAgent}, for `https.request`. */
export function createSecureAgent(host: SocketHost, options?: https.AgentOptions): https.Agent {
  return new (secureAgentOf(checkStack(host, 'createSecureAgent')))(options)
}
