/** `putnext node run`: runs a node and its control port, and manages the process's lifecycle. */

import { closeSync, writeSync } from 'node:fs'
import type { Server } from 'node:net'
import { dirname } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { counted } from '../../base/counted.ts'
import { StackError } from '../../base/errors.ts'
import { parseJson } from '../../base/json.ts'
import { assertFree } from '../../host/socket-file.ts'
import { readTextFile } from '../../host/text-file.ts'
import { Uncaught } from '../../host/uncaught.ts'
import { checkOwnServices } from '../../node/check-own-services.ts'
import type { NodeConfig } from '../../node/config.ts'
import { validNodeConfig } from '../../node/config-meaning.ts'
import { ControlPort } from '../../node/control.ts'
import { checkNodeFiles } from '../../node/dry-run.ts'
import { EventLog, type NodeEvent } from '../../node/event-log.ts'
import { Node } from '../../node/node.ts'
import {
  controlSocketPath,
  defaultPortPath,
  removeStaleSockets,
  stateDirectory,
} from '../../node/state-dir.ts'
import { blameModules } from '../../node/stray-faults.ts'
import type { Arguments } from '../arguments.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../exit-codes.ts'
import type { Output } from '../output.ts'
import { compileSooner } from './compile-sooner.ts'

export const nodeRun: CommandRun = async invocation => {
  const { args, out, host, signal } = invocation
  const file = args.required('FILE')
  const config = withPort(await readConfig(file), args.string('ipc'), args.flag('ipc-mapped'), host.env)
  const mistakes = await checkOwnServices(config.services, dirname(file), config.signing)
  if (mistakes.length > 0) {
    const { ConfigFile } = await import('../../node/yaml-reader.ts')
    new ConfigFile(file, readTextFile(file)).refuse(mistakes)
  }
  if (args.flag('dry-run')) {
    for (const text of await checkNodeFiles(config, dirname(file))) out.warn(text)
    out.report(
      { file, config },
      `${file}: node ${config.name}, ${counted(config.links.length, 'link')}: nothing wrong`,
    )
    return EXIT_DONE
  }
  // Compile early, except on MapReduce workers: V8 optimizes their long loops better after more profiling.
  if (config.services.mapreduce === null) compileSooner()
  const events = new EventLog()
  events.listen(event => printEvent(invocation, event))
  const control = controlPath(config, args.string('control'), host.env)
  if (control !== null) await assertFree(control)
  if (config.ipc !== undefined) await assertFree(config.ipc.path)
  const state = stateDirectory(host.env)
  if (control !== null && dirname(control) === state) await removeStaleSockets(state)
  const faults = new Uncaught(blameModules)
  const node = await Node.start(config, { events, directory: dirname(file), signal }).catch(error => {
    faults.forget()
    throw error
  })
  node.loop.hold()
  const end = new Ending(signal, faults)
  let port: ControlPort | null = null
  const servers: Server[] = []
  try {
    port = control === null ? null : await ControlPort.open(node, { path: control, onShutdown: end.ask })
    for (const [fd, to] of published(args)) {
      const { publish } = await import('../../node/publish.ts')
      servers.push(publish(node, fd, to))
    }
    sayReady(invocation, node, control)
    await end.wait
  } finally {
    try {
      for (const server of servers) server.close()
      await node.close()
      // Close the socket last: a client that sees it disappear knows that the node has ended.
      await port?.close()
      await setImmediate()
    } finally {
      // Only now: closing aborts sockets, and one without an error listener would hide the first fault.
      faults.forget()
    }
  }
  return report(out, node, end)
}

/** Pairs each inherited descriptor with the node port that it leads to. @throws UsageError */
const published = (args: Arguments): [fd: number, port: number][] =>
  args.strings('publish').map(text => {
    const [fd, port] = text.split(':').map(Number)
    if (!Number.isInteger(fd) || !Number.isInteger(port)) throw new UsageError(`"${text}" is not FD:PORT`)
    return [fd!, port!]
  })

/**
 * Loads the YAML parser only for hand-written files. A lab generates hundreds of JSON configs, and nodes start faster
 * without it.
 */
async function readConfig(file: string): Promise<NodeConfig> {
  const text = readTextFile(file)
  const config = validNodeConfig(writtenByProgram(text))
  if (config !== null) return config
  if (isWireguardConf(text)) {
    const { nodeOfConf } = await import('../../node/wireguard-link.ts')
    const { checkNodeConfig } = await import('../../node/config.ts')
    return checkNodeConfig(nodeOfConf(file, text))
  }
  const { parseNodeConfig } = await import('../../node/config.ts')
  return parseNodeConfig(text, file)
}

/** The content decides, since a node's file may have any name. Every node file has the key `version`. */
const isWireguardConf = (text: string): boolean =>
  /^[ \t]*(?:\[[ \t]*(?:interface|peer)[ \t]*\]|privatekey[ \t]*=)/im.test(text) &&
  !/^[^#=\n]*\bversion["']?[ \t]*:/m.test(text)

/**
 * Parses JSON that a program generated.
 * @returns undefined if the text may be hand-written: such text needs the YAML parser, which reports duplicate keys
 */
function writtenByProgram(text: string): unknown {
  if (!text.startsWith('{')) return undefined
  try {
    const value = parseJson(text)
    return `${JSON.stringify(value, null, 2)}\n` === text ? value : undefined
  } catch {
    return undefined
  }
}

/** @param path - value of `--ipc` */
function withPort(
  config: NodeConfig,
  path: string | undefined,
  mapped: boolean,
  env: Readonly<Record<string, string | undefined>>,
): NodeConfig {
  const before = config.ipc ?? { path: '', mapped: false, clients: 256, connections: 4_096 }
  const own = config.ipc?.path === '' ? defaultPortPath(config.name, env) : before.path
  const ipc = { ...before, path: path ?? own, mapped: mapped || before.mapped }
  if (ipc.path !== '') return { ...config, ipc }
  if (mapped) throw new StackError('ERR_BAD_ARGUMENT', '--ipc-mapped needs a port: give --ipc PATH, too')
  return config
}

function controlPath(
  config: NodeConfig,
  asked: string | undefined,
  env: Readonly<Record<string, string | undefined>>,
): string | null {
  if (asked !== undefined) return asked
  if (config.control === false) return null
  return config.control ?? controlSocketPath(config.name, undefined, env)
}

/** The causes that end a node: a signal, a request, or an uncaught error that does not belong to a module. */
class Ending {
  readonly wait: Promise<void>
  /** Requests shutdown. */
  readonly ask: () => void
  /** The uncaught error; null if there was none. */
  fault: unknown = null

  constructor(signal: AbortSignal, faults: Uncaught) {
    const { promise, resolve } = withResolvers()
    this.wait = promise
    this.ask = resolve
    if (signal.aborted) resolve()
    signal.addEventListener('abort', () => resolve(), { once: true })
    faults.others = error => {
      this.fault ??= error
      this.ask()
    }
  }
}

function withResolvers(): { promise: Promise<void>; resolve: () => void } {
  let resolve = (): void => {}
  const promise = new Promise<void>(settle => {
    resolve = settle
  })
  return { promise, resolve }
}

function sayReady({ args, out, host }: Invocation, node: Node, control: string | null): void {
  const ipc = node.ipc?.path ?? null
  const document = { ready: true, name: node.name, pid: process.pid, control, ipc }
  const ports = [control === null ? '' : `, control port ${control}`, ipc === null ? '' : `, IPC port ${ipc}`]
  if (out.json) host.stderr.write(`${JSON.stringify(document)}\n`)
  else out.note(`ready: ${node.name}${ports.join('')}`)
  const fd = args.number('ready-fd')
  if (fd === undefined) return
  try {
    writeSync(fd, `${JSON.stringify(document)}\n`)
    closeSync(fd)
  } catch (cause) {
    throw new StackError('ERR_BAD_ARGUMENT', `cannot write to descriptor ${fd} of --ready-fd`, { cause })
  }
}

function printEvent({ out, host }: Invocation, event: NodeEvent): void {
  if (out.json) {
    if (!out.quiet || event.level === 'error') host.stderr.write(`${JSON.stringify(event)}\n`)
    return
  }
  if (out.quiet && event.level !== 'error') return
  const colors = { info: 'green', warn: 'yellow', error: 'red' } as const
  host.stderr.write(
    `${event.time} ${out.styleTalk(colors[event.level], event.level)} ${event.name}: ${event.text}\n`,
  )
}

async function report(out: Output, node: Node, end: Ending): Promise<number> {
  const { arenaWhole, arena } = await node.close()
  const left = arena.blocksInUse + arena.viewsInUse + arena.foreignInUse
  const fault = end.fault === null ? null : String((end.fault as Error).stack ?? end.fault)
  out.report({ name: node.name, uptimeSeconds: node.uptimeSeconds, arenaWhole, fault })
  out.note(
    arenaWhole
      ? `${node.name} ended: the arena is whole`
      : `${node.name} ended: ${left} blocks were not freed: ${arena.holders.join('; ')}`,
  )
  if (fault !== null) out.warn(fault)
  return arenaWhole && fault === null ? EXIT_DONE : EXIT_FAILED
}
