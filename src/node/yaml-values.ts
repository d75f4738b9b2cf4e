/**
 * Plain values of the nodes of YAML. Each node is looked at once, whatever refers to it, so that the time grows with the file; what aliases
 * make of it is counted, since a small file could stand for a huge value.
 */
import { type Document, isAlias, isMap, isScalar, isSeq, type Node, type Scalar, type YAMLMap } from 'yaml'
import { UNREADABLE } from '../host/text-file.ts'
import { DEPTH_MAX, PROBLEMS_MAX, type YamlFault } from './yaml-syntax.ts'

/** Keys that start with this are the reader's own business: comments, anchors. They are left out everywhere. */
export const EXTENSION_PREFIX = 'x-'

/** Values that the aliases of a file may stand for together: a node's settings, used for each of 256 nodes, are a few thousand. */
const REPEATED_MAX = 250_000

/** The value of a YAML node, with its size and depth. */
interface Reading {
  readonly value: unknown
  /** Values in it, itself included. */
  readonly size: number
  /** Levels of lists and mappings in it. */
  readonly depth: number
}

const NOTHING: Reading = { value: null, size: 1, depth: 0 }
/** An anchor whose value is not complete yet. */
const OPEN = Symbol('open')

interface YamlValues {
  readonly value: unknown
  readonly faults: readonly YamlFault[]
}

export function readValues(document: Document): YamlValues {
  const reader = new ValueReader()
  const { value } = reader.read(document.contents)
  return { value, faults: reader.faults }
}

class ValueReader {
  readonly faults: YamlFault[] = []
  private readonly anchors = new Map<string, Reading | typeof OPEN>()
  /** Values that aliases stand for. */
  private repeated = 0

  read(node: unknown): Reading {
    if (isAlias(node)) return this.alias(node.source, node)
    const anchor = (node as { anchor?: string } | null)?.anchor
    if (anchor !== undefined) this.anchors.set(anchor, OPEN)
    const reading = this.readPlain(node)
    if (anchor !== undefined) this.anchors.set(anchor, reading)
    return reading
  }

  private readPlain(node: unknown): Reading {
    if (isMap(node)) return this.map(node)
    if (isScalar(node)) return this.scalar(node)
    if (!isSeq(node)) return NOTHING
    const items = node.items.map(item => this.read(item))
    const values = items.map(({ value }) => value)
    return this.collection(node, values, items)
  }

  private scalar(node: Scalar): Reading {
    const { value } = node
    if (typeof value === 'string' && value.includes(UNREADABLE))
      this.say(node, 'a character here is not readable: save the file as UTF-8')
    return { value, size: 1, depth: 0 }
  }

  private collection(node: Node, value: unknown, parts: readonly Reading[]): Reading {
    let size = 1
    let depth = 0
    for (const part of parts) {
      size += part.size
      depth = Math.max(depth, part.depth)
    }
    if (depth >= DEPTH_MAX) return this.refuse(node, `nested too deeply: at most ${DEPTH_MAX} levels`)
    return { value, size, depth: depth + 1 }
  }

  private alias(name: string, node: Node): Reading {
    const reading = this.anchors.get(name)
    if (reading === OPEN) return this.refuse(node, `*${name} stands within what it refers to`)
    if (reading === undefined) return this.refuse(node, `there is no anchor &${name} in front of this`)
    if (this.repeated > REPEATED_MAX) return NOTHING
    this.repeated += reading.size
    if (this.repeated <= REPEATED_MAX) return reading
    return this.refuse(node, `too much is repeated by aliases: at most ${REPEATED_MAX} values`)
  }

  private map(node: YAMLMap): Reading {
    const entries = new Map<string, unknown>()
    const parts: Reading[] = []
    const keys = new Set<string>()
    for (const { key, value } of node.items) {
      const reading = this.read(value)
      parts.push(reading)
      if (isMergeKey(key)) {
        this.merge(reading.value, entries, value as Node | null)
        continue
      }
      const name = this.keyOf(key)
      if (keys.has(name))
        this.say(key as Node, `keys must be unique: ${JSON.stringify(name)} is here already`)
      keys.add(name)
      if (!name.startsWith(EXTENSION_PREFIX)) entries.set(name, reading.value)
    }
    return this.collection(node, Object.fromEntries(entries), parts)
  }

  /** `<<: *usual`, or a list of such: what is there already stays, and what comes later replaces it. */
  private merge(value: unknown, into: Map<string, unknown>, node: Node | null): void {
    for (const source of Array.isArray(value) ? value : [value]) {
      if (typeof source !== 'object' || source === null || Array.isArray(source)) {
        if (node !== null) this.say(node, '<< takes a mapping, or a list of them')
        return
      }
      for (const [name, one] of Object.entries(source)) if (!into.has(name)) into.set(name, one)
    }
  }

  private keyOf(key: unknown): string {
    const { value } = this.read(key)
    return typeof value === 'object' && value !== null ? JSON.stringify(value) : String(value ?? '')
  }

  private refuse(node: Node, message: string): Reading {
    this.say(node, message)
    return NOTHING
  }

  private say(node: Node, message: string): void {
    if (this.faults.length < PROBLEMS_MAX) this.faults.push({ offset: node.range?.[0] ?? 0, message })
  }
}

/** A word `<<` without quotes; in YAML 1.1 it is a symbol. */
function isMergeKey(key: unknown): boolean {
  if (!isScalar(key) || (key.type !== undefined && key.type !== 'PLAIN')) return false
  return key.value === '<<' || typeof key.value === 'symbol'
}
