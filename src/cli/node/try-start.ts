/** `--dry-run`: starts a node on a simulated machine, whose disk is in memory and whose links lead nowhere. */

import { accessSync, constants, existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { makeCaptureModule } from '../../module/capture/capture.ts'
import type { NodeConfig } from '../../node/config.ts'
import { checkNodeFiles } from '../../node/dry-run.ts'
import { isGiven } from '../../node/given-addresses.ts'
import { withContext } from '../../node/links.ts'
import { openImages } from '../../node/managed/keeper.ts'
import { prepareFile, trialCode } from '../../node/module-loader.ts'
import { Node } from '../../node/node.ts'
import { packagesIn } from '../../service/centre/config/node-file.ts'
import { kernelPlaceOf } from '../../service/kernel-options.ts'
import { World } from '../../sim/world.ts'

/** Packet memory of a node that gets no packets, in bytes. */
const ARENA_BYTES = 2 * 1024 * 1024

const dryCapture = makeCaptureModule(path => {
  accessSync(existsSync(path) ? path : dirname(resolve(path)), constants.W_OK)
  return { startedAtUs: 0, wallClockUs: () => 0, write() {}, close() {} }
})

/** Leaves out the settings that depend on the host, the centre or a DHCP server. */
function onItsOwn({ centre, ipc, ...config }: NodeConfig): NodeConfig {
  const learns = config.links.some(isGiven)
  const services = Object.entries(config.services).map(([name, options]) => {
    if (centre && packagesIn({ services: { [name]: options } }).length > 0) return [name, null]
    const { kernel, address } = kernelPlaceOf(options)
    return [
      name,
      kernel || (learns && address)
        ? { ...(options as object), kernel: undefined, address: undefined }
        : options,
    ]
  })
  const routes = config.routes.filter(({ link }) => link !== undefined || !learns)
  return { ...config, arena: { size: ARENA_BYTES }, routes, services: Object.fromEntries(services) }
}

/** @returns warnings @throws StackError as starting the node would */
export async function tryStart(config: NodeConfig, directory: string): Promise<string[]> {
  const alone = onItsOwn(config)
  const { name, services, signing } = alone
  const warnings = await checkNodeFiles(config, directory)
  if (services.app !== null)
    await prepareFile(services.app.module, directory, await trialCode(signing, directory))
  const world = new World()
  const machine = Object.assign(world.machine(name), { isDryRun: true })
  machine.wallErrorMs = Date.now() - machine.wallMs()
  machine.disk.isInstant = true
  if (config.centre !== undefined) await world.still(openImages(config, directory, machine.disk.share()))
  const onCreated = ({ runtime: { registry } }: Node): void => {
    registry.unregister(dryCapture.name)
    registry.register(dryCapture)
  }
  const node = await world.still(Node.start(alone, { machine, directory, onCreated }))
  await world.still(node.kill())
  return warnings
}

/** @param configs - the nodes of a lab, whose paths are absolute */
export async function tryStartAll(configs: Iterable<NodeConfig>): Promise<void> {
  for (const config of configs)
    await tryStart(config, '/').catch(error => Promise.reject(withContext(`node ${config.name}`, error)))
}
