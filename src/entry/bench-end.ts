/**
 * The measuring process: one end of a measurement. It uses its own Putnext stack, a stack in another process, or the
 * kernel sockets of its namespace. It acts as a server, and sends or makes calls on request. Started by `processes.ts`
 * with its options as the only argument.
 */

import * as kernelNet from 'node:net'
import { VERSION } from '../node/base/version.ts'
import { StackError } from '../stack/base/errors.ts'
import { fileFrames, locationOfFrame } from '../stack/base/stack-trace.ts'
import { withLocation } from '../stack/base/user-code.ts'
import { makeSharedMemory } from '../stack/host/shared-memory.ts'
import { loadShim } from '../stack/host/shim.ts'
import { IpcPort } from '../stack/ipc/node/port.ts'
import type { SocketHost } from '../stack/socket/host.ts'
import { TcpConnection } from '../stack/socket/tcp/connection.ts'
import { Arena } from '../stack/streams/mblk/arena.ts'
import type { Runtime, StackEvent } from '../stack/streams/runtime.ts'
import { copyModule } from '../tools/bench/copies/copy-module.ts'
import { DatagramProgram } from '../tools/bench/end/datagram-program.ts'
import type { EndOptions, EndRequest, EndUsage } from '../tools/bench/end/end-types.ts'
import { type MeasuredProgram, SendingProgram } from '../tools/bench/end/message-program.ts'
import { Meter } from '../tools/bench/end/meter.ts'
import { FRAME_PART_BYTES } from '../tools/bench/end/pattern.ts'
import { type NetModule, serveStreams } from '../tools/bench/end/services.ts'
import { SocketProgram } from '../tools/bench/end/socket-program.ts'
import { serveSockets } from '../tools/bench/end/socket-services.ts'
import { type BenchStack, openStack } from '../tools/bench/end/stack.ts'
import { WorkProgram } from '../tools/bench/end/work-program.ts'
import { drain } from '../tools/bench/harness/harness.ts'
import { measureThroughput } from '../tools/bench/harness/loads.ts'
import { serveRequests } from '../tools/bench/harness/serve-requests.ts'
import { openCalls, serveCalls } from '../tools/bench/http/calls.ts'
import { FEATURES } from './features.ts'

/** Memory size of a stack that other processes map. */
const SHARED_BYTES = 64 * 1024 * 1024
const REPEATED_BYTES = 64 * 1024

const options = JSON.parse(process.argv[2]!) as EndOptions
const arm =
  options.arm === undefined
    ? null
    : await (await import('../tools/bench/copies/arm-file.ts')).loadArm(FEATURES, options.arm)
const workloads = new Map<string, WorkProgram>()
/** A stack goes on after a module has thrown. Its figures would be wrong, so every answer then fails. */
const { promise: failure, reject: fail } = Promise.withResolvers<never>()
failure.catch(() => {})
const stack = await openOwn(options)
const host = await openHost(options, stack)
const program = await openProgram(options, host)
const meter = new Meter(host?.runtime.arena.copies ?? null)

function onEvent({ name, text }: StackEvent): void {
  if (name !== 'stream.module-fault') return
  fail(withLocation(text.split('\n', 1)[0]!, locationOfFrame(fileFrames(text)[0])))
}

async function openOwn({ stack: given, port }: EndOptions): Promise<BenchStack | null> {
  if (given === undefined) return null
  if (port === undefined) return openStack({ ...given, features: FEATURES, pushes: arm?.link ?? [], onEvent })
  // Same setup as `putnext node run --ipc`.
  const memory = port.isMapped ? makeSharedMemory(loadShim(), SHARED_BYTES) : null
  const opened = await openStack(
    { ...given, features: FEATURES },
    memory === null ? undefined : new Arena({ memory: memory.bytes }),
  )
  const { loop, runtime } = opened
  const { shim, arenaId, pollers } = loop
  const node = { name: 'bench', version: VERSION, runtime, shim, arenaId, pollers, run: () => loop.run() }
  await IpcPort.open(node, { path: port.path, ...(memory === null ? {} : { memory: memory.fd }) })
  return opened
}

async function openHost({ port }: EndOptions, own: BenchStack | null): Promise<SocketHost | null> {
  if (own !== null) return { runtime: own.runtime }
  if (port === undefined) return null
  const { attach } = await import('../stack/ipc/client.ts')
  return attach(port.path, { mapped: port.isMapped })
}

async function openProgram(
  { program: given, stack: on }: EndOptions,
  of: SocketHost | null,
): Promise<MeasuredProgram | null> {
  if (given === undefined) return null
  const { by, peer, ports = {}, isRepeated = false, isServer = false } = given
  if (by === 'sockets') {
    const { netOn } = await import('../stack/socket/net/net.ts')
    const net = of === null ? kernelNet : (netOn(of) as unknown as NetModule)
    if (isServer) await serveSockets(net)
    return new SocketProgram(net, peer, port => ports[port] ?? port, isRepeated ? REPEATED_BYTES : undefined)
  }
  const runtime: Runtime = of!.runtime
  if (by === 'datagrams') return new DatagramProgram([runtime, stack!.peer!], stack!.protocol ?? 'udp')
  if (isServer) serveStreams(runtime)
  // Use packet-sized blocks on a wire: it passes blocks by reference, so each queued segment would pin a large block.
  const partBytes = on?.namespace === null ? FRAME_PART_BYTES : undefined
  return new SendingProgram(runtime.arena, connect, partBytes, isRepeated ? 1 : undefined)
}

function connect(port: number): TcpConnection {
  const { peer, head } = options.program!
  const connection = TcpConnection.connect(host!.runtime, {
    address: peer,
    port,
    settings: { noDelay: true },
    ...(stack?.protocol !== undefined && { transport: stack.protocol }),
  })
  if (head !== undefined) connection.stream.push(copyModule, { how: head })
  for (const push of arm?.connection ?? []) connection.stream.push(push.info, push.options)
  return connection
}

async function answer(question: EndRequest): Promise<unknown> {
  switch (question.ask) {
    case 'watch':
      return { ...(await meter.window(question, () => 0)), packets: null, each: [] }
    case 'copies': {
      const copies = host?.runtime.arena.copies
      return { stack: copies?.stack.bytes ?? 0, edge: copies?.edge.bytes ?? 0 }
    }
    case 'flight': {
      const { call, end } = await openCalls(options.calls!.kind, question.address)
      return measureThroughput(call, question.inFlight, question).finally(end)
    }
  }
  if (program === null) throw new StackError('ERR_NOT_SUPPORTED', `there is no program to ${question.ask}`)
  switch (question.ask) {
    case 'move':
    case 'work': {
      if (program instanceof DatagramProgram) {
        const from = question.work === 'file' ? 0 : 1
        return question.ask === 'move' ? program.move(from) : program.measure(from, question)
      }
      const key = `${question.work} ${question.connections}`
      const workload = workloads.getOrInsertComputed(
        key,
        () => new WorkProgram(host!.runtime.arena, connect, question),
      )
      return question.ask === 'move' ? workload.move() : workload.measure(question)
    }
    case 'check':
      return program.check()
    case 'pingpong':
      return program.pingpong(question)
    case 'send':
      return sent(program, question)
  }
}

async function sent(by: MeasuredProgram, question: EndRequest & { readonly ask: 'send' }): Promise<EndUsage> {
  const { bytes, way = 'messages', connections = 1, leastBytes = 1 } = question
  const sending = await by.send(bytes, way, connections)
  const looks: { packets: number | null; each: readonly number[] }[] = []
  const used = await meter.window(
    question,
    () => {
      const counters = stack?.tun?.counters
      const packets = counters === undefined ? null : counters['tx-packets'] + counters['rx-packets']
      const each = sending.bytes()
      looks.push({ packets, each })
      return each.reduce((sum, one) => sum + one, 0)
    },
    leastBytes,
    sending.stop,
  )
  // The first call also fails if a connection has ended.
  if (sending.pendingBytes() > 0 && question.drains) await drain(sending.pendingBytes)
  const [from, to] = [looks[0]!, looks.at(-1)!]
  const packets = from.packets === null || to.packets === null ? null : to.packets - from.packets
  return { ...used, packets, each: to.each.map((one, i) => one - from.each[i]!) }
}

const { calls } = options
if (calls !== undefined && calls.address !== null) await serveCalls(calls.kind, host, calls.address)
serveRequests((question: EndRequest) => Promise.race([failure, answer(question)]))
