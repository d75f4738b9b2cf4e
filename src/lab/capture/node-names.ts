/** Lets a capture filter name a lab's nodes. A node has many addresses, and a program may use any of them. */
import { StackError } from '../../stack/base/errors.ts'
import { didYouMean } from '../../stack/base/text/did-you-mean.ts'
import { replaceFilterHosts } from '../../stack/module/capture/capture-filter.ts'
import { readFilterPrefix } from '../../stack/module/capture/capture-tests.ts'
import { cidrAddress } from '../topology/addressing.ts'
import type { LabNode, Topology } from '../topology/topology.ts'
import type { PacketRecorder, RecordingOptions } from './recording.ts'

/** The addresses of a node and of its links. @param family - null for both */
function addressesOf(topology: Topology, node: LabNode, family: 4 | 6 | null): string[] {
  const ends = topology.links.flatMap(link => link.ends).filter(end => end.node === node.name)
  const own = [node, ...ends].flatMap(({ addresses }) => addresses.map(cidrAddress))
  const all = new Set(own)
  return [...all].filter(address => family === null || address.includes(':') === (family === 6))
}

function addressesOfName(topology: Topology, name: string, family: 4 | 6 | null): string[] {
  const refuse = (message: string, hint: string): never => {
    throw new StackError('ERR_BAD_CONFIG', `capture: filter: ${message}`, { hint })
  }
  const node = topology.nodes.find(one => one.name.toLowerCase() === name)
  if (node === undefined) {
    const known = topology.nodes.map(one => one.name)
    return refuse(`"${name}" is neither an address nor a node of the lab`, didYouMean(name, known))
  }
  const addresses = addressesOf(topology, node, family)
  if (addresses.length > 0) return addresses
  const label = family === null ? 'address' : `IPv${family} address`
  return refuse(`the lab gives ${name} no ${label}`, 'if it got one later, write that address')
}

/** An IPv6 address has several spellings. */
const keyOf = (address: string): string | undefined => readFilterPrefix(address)?.address.join()

/** @returns null unless `address` is one of several of a node */
function narrowText(topology: Topology, address: string, family: 4 | 6 | null): string | null {
  if (address.includes('/')) return null
  for (const node of topology.nodes) {
    const all = addressesOf(topology, node, family)
    if (all.length > 1 && all.some(one => keyOf(one) === keyOf(address)))
      return `no packet matched, but ${address} is only one of the ${all.length} addresses of ${node.name}; to match them all, write "host ${node.name}"`
  }
  return null
}

/**
 * @param recorderOf - gets the options with addresses in place of the filter's names
 * @throws StackError `ERR_BAD_CONFIG` for a wrong filter
 */
export function withNodeNames(
  topology: Topology,
  options: RecordingOptions,
  recorderOf: (options: RecordingOptions) => PacketRecorder,
): PacketRecorder {
  if (options.filter === undefined) return recorderOf(options)
  let narrow: string | null = null
  const filter = replaceFilterHosts(options.filter, (word, family) => {
    if (keyOf(word) === undefined) return addressesOfName(topology, word, family)
    narrow ??= narrowText(topology, word, family)
    return null
  })
  const record = recorderOf({ ...options, filter })
  return async (sink, signal, onStart, warn) => {
    const totals = await record(sink, signal, onStart, warn)
    if (narrow !== null && totals.recorded + totals.notRecorded === 0) warn?.(narrow)
    return totals
  }
}
