/** Reads a lab file: YAML, shape, meaning. Errors are reported with line and column. */

import { isIP } from 'node:net'
import { dirname } from 'node:path'
import { StackError } from '../base/errors.ts'
import { readTextFile } from '../host/text-file.ts'
import { suggestion } from '../node/did-you-mean.ts'
import { ConfigError, ConfigFile, problemText } from '../node/yaml-reader.ts'
import { cidrAddress } from './addressing.ts'
import type { Complaint } from './complaints.ts'
import { expandLab } from './expand.ts'
import { placeLinkModules, placeModules } from './modules.ts'
import { checkNodes } from './node-check.ts'
import { labSchema } from './schema.ts'
import { withPlaces } from './service-places.ts'
import type { LabMode, LabNode, Topology } from './topology.ts'
import { unitlessNumbers } from './unitless.ts'

export interface LabFileOptions {
  /** Instead of the file's own mode. */
  readonly mode?: string
  /** Instead of the file's own seed. */
  readonly seed?: number
  /** Base directory for paths in the file; the working directory by default. */
  readonly directory?: string
  /** Finds the lab of that name that runs: what the file leaves to us stays as it is there. */
  readonly running?: (name: string) => Topology | null
  /** Told what works, but may mean something else than it seems to, with its line. */
  readonly warn?: (text: string) => void
}

/**
 * @param name - for messages
 * @throws {@link ConfigError} for a file that is wrong
 */
export function parseLab(name: string, text: string, options: LabFileOptions = {}): Topology {
  const file = new ConfigFile(name, text)
  const input = file.check(labSchema)
  const mode = labMode(options.mode ?? input.mode)
  const directory = options.directory ?? '.'
  const { links, complaints: ofLinks } = placeLinkModules(input, directory)
  const { topology: expanded, complaints: misfits } = expandLab(
    { ...input, links },
    mode,
    // In virtual time the same file gives the same run, whatever else is up.
    mode === 'netns' ? options.running?.(input.name)?.numbers : undefined,
  )
  const { nodes, complaints: ofNodes } = placeModules(input, expanded.nodes, directory)
  const topology = { ...expanded, nodes }
  const complaints = [...misfits, ...ofNodes, ...ofLinks]
  const placed = {
    ...topology,
    nodes: topology.nodes.map(node => withAddresses(withPlaces(node, mode, options.directory), topology)),
  }
  // Only a lab that fits together makes node files to be checked.
  if (complaints.length === 0) complaints.push(...misspelledNodes(placed))
  const all = complaints.length > 0 ? complaints : checkNodes(placed)
  if (all.length > 0) {
    const problems = all.map(({ path, message }) => file.problem(path, message))
    throw new ConfigError(name, problems)
  }
  if (options.warn !== undefined)
    for (const { path, message } of unitlessNumbers(file.value))
      options.warn(problemText(name, file.problem(path, message)))
  return options.seed === undefined ? placed : { ...placed, seed: options.seed }
}

/** @throws {@link StackError} what `readTextFile` and {@link parseLab} throw */
export function readLab(path: string, options: LabFileOptions = {}): Topology {
  return parseLab(path, readTextFile(path), { directory: dirname(path), ...options })
}

/** Services name the nodes that they need, since a lab gives those their addresses. */
const NAMING_NODES = ['member', 'names', 'nfs', 'balancer'] as const
const NODE_KEYS = ['store', 'backends'] as const

function withAddresses(node: LabNode, { nodes }: Topology): LabNode {
  const addressOf = (place: unknown): unknown => {
    if (Array.isArray(place)) return place.map(addressOf)
    if (isRecord(place)) return { ...place, address: addressOf(place['address']) }
    const [address] = nodes.find(({ name }) => name === place)?.addresses ?? []
    return address === undefined ? place : cidrAddress(address)
  }
  const placed = (service: unknown): unknown => {
    if (Array.isArray(service)) return service.map(placed)
    if (!isRecord(service)) return service
    const given = NODE_KEYS.filter(key => service[key] !== undefined)
    return { ...service, ...Object.fromEntries(given.map(key => [key, addressOf(service[key])])) }
  }
  const named = NAMING_NODES.filter(name => node.services[name] !== undefined)
  const services = Object.fromEntries(named.map(name => [name, placed(node.services[name])]))
  return { ...node, services: { ...node.services, ...services } as LabNode['services'] }
}

/** Stores that {@link withAddresses} did not resolve, and whose names are close to that of a node. */
function misspelledNodes({ nodes }: Topology): Complaint[] {
  const names = nodes.map(({ name }) => name)
  return nodes.flatMap(({ name, services }) =>
    // A balancer also takes the names of hosts outside the lab.
    NAMING_NODES.filter(service => service !== 'balancer').flatMap(service => {
      const settings: unknown = services[service]
      return (isRecord(settings) ? [settings['store']].flat() : []).flatMap(store => {
        const hint = typeof store === 'string' && isIP(store) === 0 ? suggestion(store, names) : ''
        const path = ['nodes', name, 'services', service, 'store']
        return hint === '' ? [] : [{ path, message: `there is no node ${store}${hint}` }]
      })
    }),
  )
}

const isRecord = (value: unknown): value is Readonly<Record<string, unknown>> =>
  typeof value === 'object' && value !== null

function labMode(mode: string): LabMode {
  if (mode === 'netns' || mode === 'inproc' || mode === 'sim') return mode
  throw new StackError('ERR_BAD_ARGUMENT', `no mode is called ${mode}`, {
    hint: 'modes: netns, inproc, sim',
  })
}
