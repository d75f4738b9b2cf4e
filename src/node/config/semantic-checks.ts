/** Checks of a node's configuration as a whole, beyond the shape of each value. Does not deal with files. */

import * as v from 'valibot'
import { StackError } from '../../stack/base/errors.ts'
import { type Features, hooksOf } from '../features.ts'
import { CANNOT_VERIFY, isProtected, securityOf } from '../security.ts'
import { markDefaultMtus } from './link-mtu.ts'
import { type ConfigPath, checkNetwork, hasFrames } from './network.ts'
import { checkOwnLinks, upperOf } from './own-link.ts'
import { checkProcessors } from './processors.ts'
import { checkReplaced } from './replace.ts'
import { type ConfigHooks, type NodeConfig, nodeSchema, type TapLinkConfig } from './schema.ts'
import { configuredServices, keysOfService, optionsOf, serviceEndpoints } from './services.ts'

export interface SemanticError {
  readonly path: ConfigPath
  readonly message: string
}

/** Finds errors that no single value shows: duplicate names, references to missing links. */
export function semanticErrors(features: Features, config: NodeConfig): SemanticError[] {
  const found: SemanticError[] = []
  const reportError = (path: SemanticError['path'], message: string): void =>
    void found.push({ path, message })
  const links = new Set<string>()
  for (const [i, link] of config.links.entries()) {
    if (links.has(link.name)) reportError(['links', i, 'name'], `a second link named ${link.name}`)
    links.add(link.name)
    if ('dhcp' in link && !link.dhcp && link.leaseFile !== undefined)
      reportError(['links', i, 'leaseFile'], 'this needs {dhcp: true}')
    if (link.driver === 'tun' && link.joinDatagrams === true && link.offload === 'off')
      reportError(['links', i, 'joinDatagrams'], 'this needs {offload: auto}')
    if (link.driver === 'tap') checkPrepared(link, (key, message) => reportError(['links', i, key], message))
    if ('ethernet' in link && !link.ethernet) {
      for (const key of ['mac', 'dhcp', 'slaac', 'neighbours'] as const)
        if (link[key])
          reportError(
            ['links', i, key],
            `this needs a ${'wire' in link ? 'wire' : 'link'} with {ethernet: true}`,
          )
    }
  }
  for (const [i, { source }] of config.links.entries())
    if (source !== undefined && !links.has(source.link))
      reportError(['links', i, 'source', 'link'], `there is no link named ${source.link}`)
  for (const [i, route] of config.routes.entries()) {
    if (route.link !== undefined && !links.has(route.link))
      reportError(['routes', i, 'link'], `there is no link named ${route.link}`)
    const zone = route.via?.split('%')[1]
    if (zone !== undefined && !links.has(zone))
      reportError(['routes', i, 'via'], `there is no link named ${zone}`)
    const hasNextHop = route.link !== undefined || route.via !== undefined
    if (!hasNextHop && route.type === undefined)
      reportError(['routes', i], 'a route needs via, link, or both')
    if (hasNextHop && route.type !== undefined) reportError(['routes', i], 'a blackhole has no via or link')
    if (route.via !== undefined && route.to.includes(':') && !route.via.includes(':'))
      reportError(['routes', i, 'via'], `${route.via} is not in the same address family as ${route.to}`)
  }
  checkOwnLinks(config, reportError)
  checkNetwork(config, reportError)
  checkProcessors(features, config, reportError)
  checkReplaced(config, reportError)
  for (const feature of hooksOf<ConfigHooks>(features)) feature.check?.(config, reportError, features)
  if (config.signing !== undefined && securityOf(features) === undefined)
    reportError(['modules', 'trusted'], CANNOT_VERIFY)
  return found.concat(
    switchLinkErrors(features, config),
    servicePortErrors(features, config),
    declaredProblems(features, config),
  )
}

function checkPrepared(link: TapLinkConfig, reportError: (key: string, message: string) => void): void {
  const { kernel, memory, prepared, txqueuelen } = link
  if (prepared !== true) {
    if (memory !== undefined) reportError('memory', 'this needs {prepared: true}')
    return
  }
  const unchanged = 'the node does not change a prepared device: remove this key, or "prepared"'
  if (txqueuelen !== undefined) reportError('txqueuelen', unchanged)
  if (kernel.addresses.length + kernel.routes.length > 0 || kernel.bridge !== undefined)
    reportError('kernel', unchanged)
}

/** A switch handles only frames, so its links must have no settings that need an address. */
function switchLinkErrors(features: Features, config: NodeConfig): SemanticError[] {
  if (config.kind !== 'switch') return []
  const found: SemanticError[] = []
  for (const [i, link] of config.links.entries()) {
    if (!hasFrames(link) && upperOf(link) === undefined)
      found.push({ path: ['links', i], message: 'a switch needs links that carry Ethernet frames' })
    const isGiven = 'dhcp' in link && (link.dhcp || link.slaac)
    if (link.addresses.length > 0 || link.source !== undefined || isGiven)
      found.push({ path: ['links', i], message: 'a switch has no addresses' })
    if ('neighbours' in link && link.neighbours !== undefined)
      found.push({ path: ['links', i, 'neighbours'], message: 'a switch resolves no addresses' })
  }
  if (config.routes.length > 0 || config.forwarding || config.multipath)
    found.push({ path: ['kind'], message: 'a switch has no routes; a host routes with {forwarding: true}' })
  if (config.filter !== undefined)
    found.push({ path: ['filter'], message: 'a switch has no IP; push the module "filter" on its links' })
  if (serviceEndpoints(features, config.services).length > 0)
    found.push({ path: ['services'], message: 'a switch has no addresses, so they would be unreachable' })
  return found
}

function declaredProblems(features: Features, config: NodeConfig): SemanticError[] {
  return configuredServices(features, config.services).flatMap(({ name, info, options }) => {
    const [, lacking] =
      Object.entries(info.needs ?? {}).find(([other]) => optionsOf(config.services, other) === null) ?? []
    const problem =
      lacking === undefined
        ? (info.check?.(options, config, isProtected(features, config)) ?? null)
        : { message: lacking }
    if (problem === null) return []
    return [
      {
        path: ['services', name, ...(problem.key === undefined ? [] : problem.key.split('.'))],
        message: problem.message,
      },
    ]
  })
}

function servicePortErrors(features: Features, config: NodeConfig): SemanticError[] {
  const hasTrust = isProtected(features, config)
  const taken = new Map<string, string>()
  const found: SemanticError[] = []
  for (const { service, owner, protocol, port } of serviceEndpoints(features, config.services, hasTrust)) {
    const key = `${protocol} ${port}`
    const other = taken.get(key)
    if (other !== undefined && !found.some(({ path }) => path.at(-1) === service))
      found.push({ path: keysOfService(owner), message: `port ${port} is ${other}'s already` })
    taken.set(key, service)
  }
  return found
}

/** @returns null if anything is wrong; `checkNodeConfig` reports the details */
export function validNodeConfig(features: Features, value: unknown): NodeConfig | null {
  const result = v.safeParse(nodeSchema(features), value)
  return result.success && semanticErrors(features, result.output).length === 0
    ? withOwnFile(result.output, value)
    : null
}

type NodeFile = Readonly<Record<string, unknown>>

const ownFiles = new WeakMap<NodeConfig, NodeFile>()

/** Remembers a node's file as it was written, so that other values can be merged with it, without its defaults. */
export function withOwnFile(config: NodeConfig, file: unknown): NodeConfig {
  ownFiles.set(config, file as NodeFile)
  markDefaultMtus(config.links, file)
  return config
}

/** @throws StackError `ERR_BAD_ARGUMENT` for a configuration that was changed after its check */
export function ownFileOf(config: NodeConfig): NodeFile {
  const file = ownFiles.get(config)
  if (file !== undefined) return file
  throw new StackError('ERR_BAD_ARGUMENT', `the configuration of the managed node ${config.name} is a copy`, {
    hint: 'pass the result of checkNodeConfig or readNodeConfig as it is',
  })
}
