/** The ports of the host that a lab's nodes have got. A lab file may leave the choice to the kernel. */
import { readFileSync } from 'node:fs'
import { attempt } from '../../node/base/attempt.ts'
import { StackError } from '../../stack/base/errors.ts'
import { replaceFile } from '../../stack/host/file/write-file.ts'
import type { LabNode, PortOnHost } from '../topology/topology.ts'
import type { LabDirectory } from './lab-directory.ts'

/** A port of the file, and the free one that it got if it asks for 0. */
type ChosenPort = readonly [key: string, port: number]

const keyOf = (at: PortOnHost): string => `${at.address} ${formatPort(at)}`

/** A node's ports. Each 0 is replaced by the port that the node got last, if it has got one. */
export function publishedPorts(directory: LabDirectory, { name, ports = [] }: LabNode): PortOnHost[] {
  if (ports.every(({ port }) => port !== 0)) return [...ports]
  const file = directory.portFiles(name).chosen
  const chosen = attempt(() => new Map(JSON.parse(readFileSync(file, 'utf8')) as ChosenPort[]))
  return ports.map(at => ({ ...at, port: at.port || (chosen?.get(keyOf(at)) ?? 0) }))
}

/** @param got - in the order of the node's `ports` */
export function saveChosenPorts(directory: LabDirectory, node: LabNode, got: readonly PortOnHost[]): void {
  const choices = got.flatMap((at, i): ChosenPort[] =>
    node.ports![i]!.port === 0 ? [[keyOf(at), at.port]] : [],
  )
  if (choices.length > 0) replaceFile(directory.portFiles(node.name).chosen, JSON.stringify(choices), 0o600)
}

export const formatPort = ({ to, protocol }: PortOnHost): string => `${to}${protocol === 'udp' ? '/udp' : ''}`

/** @param wanted - as `80`, or `53/udp` @throws StackError `ERR_NOT_FOUND` */
export function hostPortOf(directory: LabDirectory, node: LabNode, wanted: number | string): number {
  const text = `${wanted}`.replace(/\/tcp$/, '')
  const found = publishedPorts(directory, node).find(at => formatPort(at) === text)
  if (found?.port) return found.port
  throw new StackError('ERR_NOT_FOUND', `${node.name} does not publish port ${text}`, {
    hint: found ? 'the lab must be up, in real time' : `give the node the key ports: ["0:${text}"]`,
  })
}
