/**
 * The kernel's objects for a lab, as plain values in the order in which they are made: namespaces, and the cables
 * between them. When a lab's file has changed, unchanged objects stay, and their traffic is not disturbed.
 */

import { isDeepStrictEqual } from 'node:util'
import type { CableValues, DeviceValues } from '../topology/link-keys.ts'
import { hostsOfSegment } from '../topology/numbers.ts'
import type { LabLink, LabNode, LinkEnd, Topology } from '../topology/topology.ts'
import type { EndDevices } from './end-devices.ts'

export interface CableEnd extends LinkEnd {
  readonly namespace: string
  /** The devices of a stack or switch, and their namespace. Absent for a kernel host. */
  readonly devices?: EndDevices & { readonly namespace: string }
  /** Modules of `at` and `from` that a stack runs on this end, and that restart with it. */
  readonly modules?: object
}

interface Cable extends DeviceValues, Omit<CableValues, 'modules'> {
  /** The modules at its ends, which restart with it. Journals have null for none. */
  readonly modules: LabLink['modules'] | null
}

export type KernelObject =
  | {
      readonly kind: 'namespace'
      readonly name: string
      /** Set for the lab's own namespaces, whose kernels send nothing of their own on the links. */
      readonly isFabric?: true
      readonly congestion: string | null
      /** A kernel host's addresses that are on no link. */
      readonly addresses: readonly string[]
      /** Commands that a kernel host runs as it comes up. */
      readonly exec: readonly string[]
      readonly host?: LabNode['host']
      readonly ports?: LabNode['ports']
    }
  | (DeviceValues & { readonly kind: 'bridge'; readonly name: string; readonly namespace: string })
  | (Cable & {
      readonly kind: 'port'
      readonly name: string
      readonly namespace: string
      /** Null for the device that stands for a pair's end on another machine. */
      readonly bridge: string | null
      readonly end: CableEnd
    })
  | (Cable & {
      readonly kind: 'pair'
      readonly name: string
      readonly ends: readonly CableEnd[]
      /** Large frames bypass the cable through shared memory. */
      readonly hasMemory: boolean
    })

export type KernelObjectOf<K extends KernelObject['kind']> = Extract<KernelObject, { kind: K }>

export const kernelObjectKey = ({ kind, name }: KernelObject): string => `${kind} ${name}`

/** The objects that `kernelObject` depends on. */
function dependenciesOf(kernelObject: KernelObject): string[] {
  switch (kernelObject.kind) {
    case 'namespace':
      return []
    case 'bridge':
      return [`namespace ${kernelObject.namespace}`]
    case 'port':
      return [
        kernelObject.bridge === null
          ? `namespace ${kernelObject.namespace}`
          : `bridge ${kernelObject.bridge}`,
        `namespace ${kernelObject.end.namespace}`,
      ]
    case 'pair':
      return kernelObject.ends.flatMap(({ namespace, devices }) =>
        [namespace, ...(devices ? [devices.namespace] : [])].map(name => `namespace ${name}`),
      )
  }
}

/** The ends that a cable has at nodes. */
export function cableEnds(kernelObject: KernelObject): readonly CableEnd[] {
  if (kernelObject.kind === 'pair') return kernelObject.ends
  return kernelObject.kind === 'port' ? [kernelObject.end] : []
}

/**
 * Names the bridge port of a segment's member. Uses the member's number, since interface names are limited to 15 bytes.
 * A long segment name is shortened, and the segment's number is added to keep it unique.
 */
export function portName({ numbers }: Topology, { name }: LabLink, node: string): string {
  const member = numbers![hostsOfSegment(name)]![node]! - 1
  return name.length <= 10
    ? `${name}.${member}`
    : `${name.slice(0, 6)}.${numbers!['segments']![name]}.${member}`
}

export interface KernelDiff {
  readonly retained: ReadonlySet<string>
  /** Objects to remove, in reverse order of creation. */
  readonly removed: readonly KernelObject[]
  readonly missing: readonly KernelObject[]
}

/**
 * @param there - existing objects by key, in order of creation
 * @param isValid - returns false for an object that must be recreated in any case
 */
export function diffKernelObjects(
  there: ReadonlyMap<string, KernelObject>,
  wanted: readonly KernelObject[],
  isValid: (kernelObject: KernelObject) => boolean = () => true,
): KernelDiff {
  const retained = new Set<string>()
  for (const kernelObject of wanted) {
    const key = kernelObjectKey(kernelObject)
    const hasDependencies = dependenciesOf(kernelObject).every(dependency => retained.has(dependency))
    if (hasDependencies && isValid(kernelObject) && isDeepStrictEqual(there.get(key), kernelObject))
      retained.add(key)
  }
  return {
    retained,
    removed: [...there.values()]
      .filter(kernelObject => !retained.has(kernelObjectKey(kernelObject)))
      .reverse(),
    missing: wanted.filter(kernelObject => !retained.has(kernelObjectKey(kernelObject))),
  }
}
