// Finds files that import each other in a circle: whoever opens one of them cannot say what is below it.
// Biome's noImportCycles cannot replace this. It counts either all imports of types or none, and we allow only a few.

import { posix } from 'node:path'

/**
 * @typedef {object} SourceFile
 * @property {string} path from the root
 * @property {readonly import('./source-text.mjs').Import[]} imports
 */

/**
 * Records that name each other, each list with its reason: among these files imports of types may go round. Imports of
 * values may not, anywhere.
 * @type {readonly { files: readonly string[], reason: string }[]}
 */
export const EXCEPTIONS = [
  {
    files: ['src/stack/streams/mblk/arena.ts', 'src/stack/streams/mblk/mblk.ts'],
    reason: 'a block names the arena that it goes back to',
  },
  {
    files: [
      'src/stack/streams/flush.ts',
      'src/stack/streams/instance.ts',
      'src/stack/streams/ioctl.ts',
      'src/stack/streams/module.ts',
      'src/stack/streams/multiplexing.ts',
      'src/stack/streams/plumbing.ts',
      'src/stack/streams/putnext.ts',
      'src/stack/streams/queue.ts',
      'src/stack/streams/registry.ts',
      'src/stack/streams/idle-streams.ts',
      'src/stack/streams/runtime.ts',
      'src/stack/streams/scheduler.ts',
      'src/stack/streams/stream-head.ts',
      'src/stack/streams/stream.ts',
      'src/stack/streams/supervisor.ts',
    ],
    reason: 'a queue names its stream and its module, whose procedures take a queue: so the manual has it',
  },
]

/**
 * @param {readonly SourceFile[]} files
 * @param {readonly { files: readonly string[] }[]} exceptions
 * @returns {string[]} a problem for each circle, short ones of files that are in no other
 */
export function findCircles(files, exceptions = EXCEPTIONS) {
  const circles = circlesOf(graphOf(files, exceptions))
  const all = graphOf(files, [])
  const unused = exceptions
    .flatMap(one => one.files)
    .filter(path => all.has(path) && circleThrough(path, all) === null)
  return [
    ...circles.map(circle => `${circle.join(' -> ')}: files import each other in a circle`),
    ...unused.map(path => `scripts/project/check/circles.mjs: ${path} is in no circle; remove the exception`),
  ]
}

/** @typedef {ReadonlyMap<string, readonly string[]>} Graph what each file imports */

/**
 * @param {readonly SourceFile[]} files
 * @param {readonly { files: readonly string[] }[]} exceptions
 * @returns {Graph}
 */
function graphOf(files, exceptions) {
  return new Map(
    files.map(({ path, imports }) => {
      const excepted = exceptions.find(one => one.files.includes(path))?.files ?? []
      const targets = imports.flatMap(({ specifier, isType }) => {
        const target = posix.join(posix.dirname(path), specifier)
        return isType && excepted.includes(target) ? [] : [target]
      })
      return [path, targets]
    }),
  )
}

/**
 * @param {Graph} graph
 * @returns {string[][]}
 */
function circlesOf(graph) {
  const told = new Set()
  const circles = []
  for (const path of graph.keys()) {
    const circle = circleThrough(path, graph)
    if (circle === null || circle.some(one => told.has(one))) continue
    for (const one of circle) told.add(one)
    circles.push(circle)
  }
  return circles
}

/**
 * @param {string} start
 * @param {Graph} graph
 * @returns {string[] | null} the shortest way from a file back to it, with the file at both ends
 */
function circleThrough(start, graph) {
  /** @type {Map<string, string>} */
  const from = new Map()
  const line = [start]
  for (const path of line) {
    for (const target of graph.get(path) ?? []) {
      if (target === start) return wayTo(path, from, [start])
      if (from.has(target)) continue
      from.set(target, path)
      line.push(target)
    }
  }
  return null
}

/**
 * @param {string} path
 * @param {ReadonlyMap<string, string>} from
 * @param {string[]} rest
 * @returns {string[]}
 */
function wayTo(path, from, rest) {
  const before = from.get(path)
  return before === undefined ? [path, ...rest] : wayTo(before, from, [path, ...rest])
}
