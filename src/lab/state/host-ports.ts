/**
 * Host ports forwarded into a lab. A socket stays in the namespace where it was opened, so the command opens it and the
 * node's process inherits it. A command inside a lab's user namespace gets the socket from its parent outside,
 * which also starts the processes that need the host's network.
 */

import { type ChildProcess, spawn } from 'node:child_process'
import { createSocket, type Socket as DatagramSocket } from 'node:dgram'
import { once } from 'node:events'
import { closeSync } from 'node:fs'
import { type AddressInfo, createServer, isIP, type Server } from 'node:net'
import { setTimeout } from 'node:timers/promises'
import { StackError } from '../../stack/base/errors.ts'
import { onKernel } from '../../stack/base/on-kernel.ts'
import { orThrow } from '../../stack/host/host-error.ts'
import { openUserLookup } from '../../stack/host/local-user.ts'
import { loadShim } from '../../stack/host/shim.ts'
import type { LabNode, PortOnHost } from '../topology/topology.ts'
import type { LabDirectory } from './lab-directory.ts'
import { spawnHelper } from './marks.ts'
import { publishedPorts, saveChosenPorts } from './published-ports.ts'

const RETRY_MS = 50
const TRIES = 20

/** A listening socket of TCP, or a bound one of UDP. */
type HostSocket = Server | DatagramSocket

export interface HostPorts {
  /** Open sockets, and the ports of the node that they lead to. `lookup` is of `openUserLookup`, and the same for all. */
  readonly published: readonly {
    readonly server: HostSocket
    readonly descriptor: number
    readonly to: number
    /** Empty for TCP, or else `/udp4` or `/udp6`. */
    readonly suffix: string
    readonly lookup: number
  }[]
  /** Closes the sockets. Call it once the node's process has inherited them. */
  readonly close: () => void
}

/** A free port stays the same when the node starts again, unless it was taken meanwhile. @throws StackError `ERR_ADDR_IN_USE`, … */
export async function openHostPorts(directory: LabDirectory, node: LabNode): Promise<HostPorts> {
  const { name, ports = [] } = node
  const open: { server: HostSocket; at: PortOnHost }[] = []
  let lookup = -1
  const close = (): void => {
    for (const { server } of open) server.close()
    if (lookup >= 0) closeSync(lookup)
    lookup = -1
  }
  const openAt = async (at: PortOnHost): Promise<void> => {
    const server = await (hasParentOutside() ? listenOutside(at) : listen(at))
    open.push({ server, at: { ...at, port: (server.address() as AddressInfo).port } })
  }
  try {
    for (const [i, at] of publishedPorts(directory, node).entries())
      await openAt(at).catch(error =>
        ports[i]!.port === at.port ? Promise.reject(error) : openAt(ports[i]!),
      )
  } catch (error) {
    close()
    const { code, address, port } = error as NodeJS.ErrnoException & { address: string; port: number }
    throw new StackError('ERR_ADDR_IN_USE', `${name} cannot have port ${port} of ${address}: ${code}`, {
      hint: 'choose another one in "ports" of the lab file, or move them all with "lab up --port-offset N" or the option portOffset of startLab',
      cause: error,
    })
  }
  const got = open.map(({ at }) => at)
  saveChosenPorts(directory, node, got)
  // Programs also try ::1 for localhost. Ignore failures: the host may lack IPv6, or the file may use that port
  // otherwise.
  for (const at of got)
    if (at.address === '127.0.0.1') await openAt({ ...at, address: '::1' }).catch(() => {})
  if (open.length > 0) lookup = hasParentOutside() ? await lookupOutside() : openUserLookup()
  const published = open.map(({ server, at }) => ({
    server,
    descriptor: descriptorOf(server),
    to: at.to,
    suffix: at.protocol === 'udp' ? `/udp${isIP(at.address)}` : '',
    lookup,
  }))
  return { published, close }
}

/** Listens with retries, because a killed process releases its ports shortly after it exits. */
async function listen({ address, port, protocol }: PortOnHost): Promise<HostSocket> {
  const server = onKernel(() =>
    protocol === 'udp'
      ? createSocket(isIP(address) === 4 ? 'udp4' : 'udp6')
      : createServer({ allowHalfOpen: true }),
  )
  for (let left = TRIES; ; left--)
    try {
      const listening = once(server, 'listening')
      onKernel(() =>
        'bind' in server
          ? server.bind({ address, port, exclusive: true })
          : server.listen({ host: address, port, exclusive: true }),
      )
      await listening
      return server
    } catch (error) {
      if (left > 0 && (error as NodeJS.ErrnoException).code === 'EADDRINUSE') await setTimeout(RETRY_MS)
      else {
        server.close()
        throw error
      }
    }
}

/** Set for a command of {@link spawnWithHostPorts}: its socket for descriptors, which Node's own channel cannot carry. */
const PARENT_LISTENS_VARIABLE = 'PUTNEXT_PARENT_LISTENS'

const hasParentOutside = (): boolean =>
  process.env[PARENT_LISTENS_VARIABLE] !== undefined && process.connected === true

type MarkedProgram = Parameters<typeof spawnHelper>
type ParentRequest = PortOnHost | MarkedProgram | 'lookup'

/** The parent's answer. For a port it comes with the server, unless `code` says why there is none. */
interface ParentReply {
  readonly code?: string
  readonly pid?: number | undefined
}

/** As `spawnHelper`, but in the host's network. @returns the process id, or -1 */
export async function spawnOnHost(...program: MarkedProgram): Promise<number> {
  return (
    (hasParentOutside() ? (await requestFromParent(program))[0] : spawnHelper(...program).record)?.pid ?? -1
  )
}

/**
 * Starts a command that moves to another network namespace, and opens the host's ports for it.
 * @param descriptors - those that it inherits, as 3 and up
 */
export function spawnWithHostPorts(
  [program, ...args]: readonly string[],
  env: NodeJS.ProcessEnv,
  descriptors: readonly number[],
): ChildProcess {
  const shim = loadShim()
  const pair = new Int32Array(2)
  orThrow(shim.unixPair(pair), 'make a socket pair')
  const child = spawn(program!, args, {
    stdio: ['inherit', 'inherit', 'inherit', ...descriptors, pair[1]!, 'ipc'],
    env: { ...env, [PARENT_LISTENS_VARIABLE]: `${3 + descriptors.length}` },
  })
  closeSync(pair[1]!)
  child.once('close', () => closeSync(pair[0]!))
  return child.on('message', (at: ParentRequest) => {
    if (at === 'lookup') {
      const lookup = openUserLookup()
      shim.sendDescriptor(pair[0]!, lookup)
      if (lookup >= 0) closeSync(lookup)
      return void child.send({} satisfies ParentReply, () => {})
    }
    if (Array.isArray(at))
      return void child.send({ pid: spawnHelper(...at).record?.pid } satisfies ParentReply, () => {})
    listen(at).then(
      server => {
        if ('listen' in server) server.on('connection', socket => socket.destroy())
        child.send({} satisfies ParentReply, server, () => server.close())
      },
      ({ code = 'EIO' }: NodeJS.ErrnoException) => child.send({ code } satisfies ParentReply, () => {}),
    )
  })
}

/** The most recent request to the parent. Requests are serialized, so answers need no ids. */
let lastRequest: Promise<unknown> = Promise.resolve()

async function listenOutside(at: PortOnHost): Promise<HostSocket> {
  const [{ code }, server] = await requestFromParent(at)
  if (code !== undefined) throw Object.assign(new Error(code), at, { code })
  return server!
}

async function lookupOutside(): Promise<number> {
  await requestFromParent('lookup')
  return Math.max(-1, loadShim().receiveDescriptor(Number(process.env[PARENT_LISTENS_VARIABLE])))
}

function requestFromParent(wanted: ParentRequest): Promise<[ParentReply, HostSocket?]> {
  const request = lastRequest.then(async () => {
    const done = new AbortController()
    const disconnected = once(process, 'disconnect', done).then(() => [{ code: 'EPIPE' }])
    process.send!(wanted, () => {})
    const reply = await Promise.race([once(process, 'message', done), disconnected]).finally(() =>
      done.abort(),
    )
    return reply as [ParentReply, HostSocket?]
  })
  lastRequest = request.catch(() => {})
  return request
}

/** Node has no public way to it. A UDP socket keeps its handle under a symbol. */
function descriptorOf(socket: HostSocket): number {
  const fields = socket as unknown as Record<string | symbol, { fd?: number; handle?: { fd: number } }>
  const state = Object.getOwnPropertySymbols(socket).find(({ description }) => description === 'state symbol')
  return 'bind' in socket ? fields[state!]!.handle!.fd : fields['_handle']!.fd!
}
