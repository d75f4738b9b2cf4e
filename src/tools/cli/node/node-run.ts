/** `putnext node run`: runs a node and its control port, and manages the process's lifecycle. */

import { closeSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { EventLog, type NodeEvent } from '../../../node/base/event-log.ts'
import {
  checkStateOwner,
  controlSocketPath,
  defaultPortPath,
  removeStaleSockets,
  stateDirectory,
} from '../../../node/base/state-dir.ts'
import type { LocalFile, NodeConfig } from '../../../node/config/config.ts'
import { hasUnreadTrace, orphanImpairKeys } from '../../../node/config/impair-entries.ts'
import {
  ownFileOf,
  type SemanticError,
  validNodeConfig,
  withOwnFile,
} from '../../../node/config/semantic-checks.ts'
import { configuredServices } from '../../../node/config/services.ts'
import type { Features } from '../../../node/features.ts'
import { collectLessOften, tuneCompiler } from '../../../node/loop/tune-v8.ts'
import { agentOf, nodeHooks } from '../../../node/node-feature.ts'
import {
  type IncarnationOutcome,
  type IncarnationProcess,
  NODE_FILE_BYTES_MAX,
  type NodePlan,
  type RunNode,
  runIncarnation,
} from '../../../node/process/incarnation.ts'
import { withoutSecrets } from '../../../node/services/option-effects.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { parseJson } from '../../../stack/base/text/json.ts'
import { counted } from '../../../stack/base/text/quantities.ts'
import { readTextFile } from '../../../stack/host/file/text-file.ts'
import { assertFree, checkSocketPath } from '../../../stack/host/socket-file.ts'
import { BOARD_VARIABLE } from '../../../stack/machine/host.ts'
import type { Arguments } from '../arguments.ts'
import type { CommandRun, Invocation } from '../command.ts'
import { EXIT_DONE, EXIT_FAILED, UsageError } from '../exit-codes.ts'
import type { Output } from '../output.ts'

export const nodeRun: CommandRun = async invocation => {
  const { args, out, host, signal } = invocation
  const file = args.required('FILE')
  if (!args.flag('dry-run')) await out.beginDaemon()
  const features = await invocation.host.features()
  const child = await joinSupervisor(features, host.env)
  const text = child?.text ?? readTextFile(file, { maxBytes: NODE_FILE_BYTES_MAX })
  const local = child?.text === undefined ? { directory: dirname(file), warn: out.warn.bind(out) } : undefined
  const config = withPort(
    await readConfig(features, file, text, local),
    args.string('ipc'),
    args.flag('ipc-mapped'),
    host.env,
  )
  const conflicts: SemanticError[] = []
  if (config.services.own) {
    const { checkOwnServices } = await import('../../../node/running/check-own-services.ts')
    conflicts.push(...(await checkOwnServices(features, config.services, dirname(file), config.signing)))
  }
  if (config.tcp.congestion !== undefined) {
    const { checkCongestion } = await import('../../../node/modules/check-modules.ts')
    conflicts.push(...(await checkCongestion(features, config, config.modules, dirname(file))))
  }
  if (conflicts.length > 0) {
    const { ConfigFile } = await import('../../../node/config/yaml-reader.ts')
    new ConfigFile(file, text).refuse(conflicts)
  }
  const control = controlPath(config, args.string('control'), host.env)
  if (args.flag('dry-run')) {
    for (const path of [control, config.ipc?.path]) if (path) checkSocketPath(path)
    const { tryStart } = await import('./try-start.ts')
    const warnings = await tryStart(features, config, dirname(file))
    for (const warning of warnings) out.warn(warning)
    const found =
      warnings.length === 0 ? 'nothing wrong' : `it can start, with ${counted(warnings.length, 'warning')}`
    out.report(
      { file, config: withoutSecrets(features, config) },
      `${file}: node ${config.name}, ${counted(config.links.length, 'link')}: ${found}`,
    )
    return EXIT_DONE
  }
  const events = new EventLog()
  events.listen(event => printEvent(invocation, event))
  if (control !== null) await assertFree(control)
  if (config.ipc !== undefined) await assertFree(config.ipc.path)
  const state = stateDirectory(host.env)
  if (control !== null && dirname(control) === state) {
    checkStateOwner(state)
    await removeStaleSockets(state)
  }
  const plan = {
    features,
    file,
    config,
    control,
    events,
    published: published(args),
    tune: () => tuneFor(features, config),
  }
  const own: IncarnationProcess = {
    env: host.env,
    signal,
    outputFlags: [
      ...(out.json ? ['--json'] : []),
      ...(out.quiet ? ['--quiet'] : []),
      ...(args.flag('no-color') ? ['--no-color'] : []),
    ],
    onReady: ipc => printReady(invocation, plan, ipc),
  }
  if (child !== null) return report(out, await child.run(plan, own))
  const run = (await agentOf(features, config)?.loadSupervisor()) ?? runStandalone
  if (run !== runStandalone && plan.published.some(({ udp }) => udp !== undefined))
    throw new UsageError('a managed node cannot publish a port of UDP', 'publish it on another node')
  return report(out, await run(plan, own))
}

function tuneFor(features: Features, { services }: NodeConfig): void {
  const workloads = configuredServices(features, services).map(({ info }) => info.workload)
  if (!workloads.includes('long-loops')) tuneCompiler()
  if (workloads.includes('off-heap')) collectLessOften()
}

/** @returns null unless the supervisor of a managed node has started this process */
async function joinSupervisor(
  features: Features,
  env: IncarnationProcess['env'],
): Promise<{ text: string; run: RunNode } | null> {
  for (const { agent } of nodeHooks(features)) {
    const child = await agent?.joinSupervisor(env)
    if (child) return child
  }
  return null
}

function runStandalone(plan: NodePlan, { signal, onReady }: IncarnationProcess): Promise<IncarnationOutcome> {
  const servers: { close(): unknown }[] = []
  return runIncarnation(plan, {
    signal,
    async onReady(node) {
      for (const port of plan.published) {
        const { publish } = await import('../../../node/process/publish.ts')
        servers.push(publish(node, port))
      }
      onReady(node.ipc?.path ?? null)
    },
    onEnding() {
      for (const server of servers) server.close()
    },
  })
}

/** Pairs each inherited descriptor with the node port that it leads to. @throws UsageError */
const published = (args: Arguments): NodePlan['published'] =>
  args.strings('publish').map(text => {
    const [, numbers = text, udp] = /^(.*)\/(udp[46])$/.exec(text) ?? []
    const [fd, to, lookup] = numbers.split(':').map(Number)
    if (![fd, to, lookup ?? 0].every(Number.isInteger)) throw new UsageError(`"${text}" is not FD:PORT`)
    return { fd: fd!, to: to!, lookup, udp: udp as 'udp4' | 'udp6' | undefined }
  })

/**
 * Loads the YAML parser only for hand-written files. A lab generates hundreds of JSON configs, and nodes start faster
 * without it.
 */
async function readConfig(
  features: Features,
  file: string,
  text: string,
  local: LocalFile | undefined,
): Promise<NodeConfig> {
  const config = validNodeConfig(features, parseGenerated(text))
  // A lab has checked its impairments itself, together with its events.
  const isOfLab = process.env[BOARD_VARIABLE] !== undefined
  if (config !== null && !hasUnreadTrace(config) && (isOfLab || orphanImpairKeys(config).length === 0))
    return config
  if (isWireguardConf(text)) {
    const { nodeOfConf } = await import('../../../node/links/wireguard-link.ts')
    const { checkNodeConfig } = await import('../../../node/config/config.ts')
    return checkNodeConfig(features, nodeOfConf(file, text))
  }
  const { parseNodeConfig } = await import('../../../node/config/config.ts')
  return parseNodeConfig(features, text, file, local)
}

/** The content decides, since a node's file may have any name. Every node file has the key `version`. */
const isWireguardConf = (text: string): boolean =>
  /^[ \t]*(?:\[[ \t]*(?:interface|peer)[ \t]*\]|privatekey[ \t]*=)/im.test(text) &&
  !/^[^#=\n]*\bversion["']?[ \t]*:/m.test(text)

/**
 * Parses JSON that a program generated.
 * @returns undefined if the text may be hand-written: such text needs the YAML parser, which reports duplicate keys
 */
function parseGenerated(text: string): unknown {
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
  const isChanged = path !== undefined || mapped || config.ipc?.path === ''
  if (ipc.path !== '')
    return isChanged ? withOwnFile({ ...config, ipc }, { ...ownFileOf(config), ipc }) : config
  if (mapped) throw new StackError('ERR_BAD_ARGUMENT', '--ipc-mapped needs a port: give --ipc PATH, too')
  return config
}

function controlPath(
  config: NodeConfig,
  requested: string | undefined,
  env: Readonly<Record<string, string | undefined>>,
): string | null {
  if (requested !== undefined) return requested
  if (config.control === false) return null
  return config.control ?? controlSocketPath(config.name, undefined, env)
}

function printReady(
  { args, out, host }: Invocation,
  { config, control }: NodePlan,
  ipc: string | null,
): void {
  const document = { ready: true, name: config.name, pid: process.pid, control, ipc }
  const ports = [control === null ? '' : `, control port ${control}`, ipc === null ? '' : `, IPC port ${ipc}`]
  if (out.json) host.stderr.write(`${JSON.stringify(document)}\n`)
  else out.note(`ready: ${config.name}${ports.join('')}`)
  const fd = args.number('ready-fd')
  if (fd === undefined) return
  try {
    writeFileSync(fd, `${JSON.stringify(document)}\n`)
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
    `${event.time} ${out.styleStderr(colors[event.level], event.level)} ${event.name}: ${event.text}\n`,
  )
}

function report(out: Output, { leak, ...outcome }: IncarnationOutcome): number {
  const { name, arenaWhole, fault } = outcome
  out.report(outcome)
  out.note(`${name} ended: ${arenaWhole ? 'the arena is whole' : leak}`)
  if (fault !== null) out.error({ code: 'ERR_FAILED', message: `an uncaught error ended the node: ${fault}` })
  return arenaWhole && fault === null ? EXIT_DONE : EXIT_FAILED
}
