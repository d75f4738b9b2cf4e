/** `--dry-run`: starts a node on a simulated machine, whose disk is in memory and whose links lead nowhere. */

import { spawnSync } from 'node:child_process'
import { accessSync, constants, existsSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { World } from '../../../lab/sim/world.ts'
import type { NodeConfig } from '../../../node/config/config.ts'
import { keysOfService, serviceInstances } from '../../../node/config/services.ts'
import type { Features } from '../../../node/features.ts'
import { isDynamic } from '../../../node/links/dynamic-addresses.ts'
import { kernelSideErrors } from '../../../node/links/kernel-side.ts'
import { withContext } from '../../../node/links/links.ts'
import { prepareFile, trialCode } from '../../../node/modules/module-loader.ts'
import { Node } from '../../../node/node.ts'
import { checkNodeFiles } from '../../../node/process/dry-run.ts'
import { kernelBindingOf } from '../../../node/services/options.ts'
import { StackError } from '../../../stack/base/errors.ts'
import { makeCaptureModule } from '../../../stack/module/capture/capture.ts'
import { type DryRun, toolHooks } from '../tool-hooks.ts'

/** Packet memory of a node that gets no packets, in bytes. */
const ARENA_BYTES = 2 * 1024 * 1024

/** Warnings that come from the node's files, and not from its links leading nowhere. */
const CONFIG_WARNINGS = ['tunnel.loop', 'module.unused']

const dryCapture = makeCaptureModule(path => {
  accessSync(existsSync(path) ? path : dirname(resolve(path)), constants.W_OK)
  return { startedAtUs: 0, wallClockUs: () => 0, write() {}, close() {} }
})

/** Leaves out the settings that depend on the host or a DHCP server. */
function standaloneConfig(features: Features, { ipc, ...config }: NodeConfig): NodeConfig {
  const learns = config.links.some(isDynamic)
  const services: Record<string, unknown> = { ...config.services }
  for (const { name, hosted, entry } of serviceInstances(features, config.services)) {
    const { kernel, address } = kernelBindingOf(entry)
    if (!kernel && !(learns && address)) continue
    const onNode = { ...(entry as object), kernel: undefined, address: undefined }
    services[name] = hosted === null ? onNode : { ...(services[name] as object), [hosted]: onNode }
  }
  const routes = config.routes.filter(({ link, type }) => (link ?? type) !== undefined || !learns)
  return { ...config, arena: { size: ARENA_BYTES }, routes, services: services as NodeConfig['services'] }
}

/** The simulated disk is empty, so check the host's for a file where the node will make a folder. */
function folderProblems(
  features: Features,
  { services }: NodeConfig,
  dryRuns: readonly DryRun[],
  directory: string,
): string[] {
  const folders = serviceInstances(features, services)
    .filter(
      ({ info, hosted }) => info.inLab?.[hosted === null ? 'directory' : '*.directory'] === 'own-folder',
    )
    .map(one => [keysOfService(one).join('.'), (one.entry as { directory?: string }).directory])
  return [...folders, ...dryRuns.flatMap(one => Object.entries(one.folders ?? {}))].flatMap(
    ([key, folder]) => {
      let path = resolve(directory, folder ?? '/')
      while (!existsSync(path) && path !== dirname(path)) path = dirname(path)
      return statSync(path).isDirectory() ? [] : `${key}.directory: ${path} is a file`
    },
  )
}

/** Finds the program and checks its signature or its syntax, but does not run it. */
async function checkApp(
  features: Features,
  module: string,
  directory: string,
  signing: NodeConfig['signing'],
): Promise<void> {
  const { path } = await prepareFile(module, directory, await trialCode(features, signing, directory))
  if (signing !== undefined || !/\.[cm]?js$/.test(path)) return
  const { status, stderr } = spawnSync(process.execPath, ['--check', path], { encoding: 'utf8' })
  const [, reason] = (status === 1 && /^SyntaxError: (.*)/m.exec(stderr)) || []
  if (reason !== undefined)
    throw new StackError('ERR_BAD_CONFIG', `the module file ${path} does not load: ${reason}`)
}

/** @returns warnings @throws StackError as starting the node would */
export async function tryStart(features: Features, config: NodeConfig, directory: string): Promise<string[]> {
  const dryRuns: DryRun[] = []
  for (const feature of toolHooks(features))
    if (feature.dryRun !== undefined) dryRuns.push(await feature.dryRun(dryRuns.at(-1)?.config ?? config))
  const standalone = standaloneConfig(features, dryRuns.at(-1)?.config ?? config)
  const { name, services, signing } = standalone
  const problems = [
    ...kernelSideErrors(config, true),
    ...folderProblems(features, config, dryRuns, directory),
  ]
  if (problems.length > 0) throw new StackError('ERR_BAD_CONFIG', problems.join('\n'))
  const warnings = await checkNodeFiles(features, config, directory)
  if (services.app !== null) await checkApp(features, services.app.module, directory, signing)
  const world = new World(features)
  const machine = Object.assign(world.machine(name), { isDryRun: true })
  machine.wallErrorMs = Date.now() - machine.wallMs()
  machine.disk.isInstant = true
  for (const { open } of dryRuns)
    if (open !== undefined) await world.still(open(directory, machine.disk.share()))
  const onCreated = ({ runtime: { registry } }: Node): void => {
    registry.unregister(dryCapture.name)
    registry.register(dryCapture)
  }
  const node = await world.still(Node.open(features, standalone, { machine, directory, onCreated }))
  // Some mistakes show only in a service that has the node's links and routes.
  for (const { name, level, text } of node.events.since())
    if (name.endsWith('.misconfigured') || (level === 'warn' && CONFIG_WARNINGS.includes(name)))
      warnings.push(text)
  await world.still(node.kill())
  return warnings
}

/**
 * @param configs - the nodes of a lab, whose paths are absolute
 * @returns warnings, each with the name of its node
 */
export async function tryStartAll(features: Features, configs: Iterable<NodeConfig>): Promise<string[]> {
  const warnings: string[] = []
  for (const config of configs) {
    const node = `node ${config.name}`
    const texts = await tryStart(features, config, '/').catch(error =>
      Promise.reject(withContext(node, error)),
    )
    warnings.push(...texts.map(text => `${node}: ${text}`))
  }
  return warnings
}
