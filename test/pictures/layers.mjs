// The layers of the code, from the imports of the source.

import { posix } from 'node:path'
import { filesUnder, importsOf, readSource } from '../../scripts/project/source-text.mjs'
import { box, path, picture } from './svg.mjs'

const [STEP, BOX_WIDTH, BOX_HEIGHT] = [50, 84, 26]

/** Floors that are drawn as one box. Of the others, each folder is one. */
const FOLDER = /^src\/(node|lab|\w+\/\w+)\//
/** @type {Readonly<Record<string, string>>} by floor */
const COLOURS = { stack: 'a', distributed: 'b' }

/** @param {string} root @returns {Map<string, Set<string>>} the folders that each folder of src imports */
function importedFolders(root) {
  const imported = new Map()
  for (const file of filesUnder(root, 'src', /(?<!\.test)\.tsx?$/)) {
    const folder = FOLDER.exec(file)?.[1]
    if (folder === undefined || file.includes('/testing/')) continue
    if (!imported.has(folder)) imported.set(folder, new Set())
    for (const { specifier } of importsOf(readSource(root, file))) {
      const other = FOLDER.exec(posix.join(posix.dirname(file), specifier))?.[1]
      if (specifier.startsWith('.') && other !== undefined && other !== folder)
        imported.get(folder).add(other)
    }
  }
  return imported
}

/** @param {string} root */
export function drawLayers(root) {
  const imported = importedFolders(root)
  const under = (/** @type {string} */ folder) => [...(imported.get(folder) ?? [])].sort()
  /** @type {Map<string, Set<string>>} all folders that a folder stands on */
  const reached = new Map()
  /** @type {Map<string, number>} */
  const floors = new Map()
  const visit = (/** @type {string} */ folder) => {
    if (floors.has(folder)) return
    under(folder).forEach(visit)
    reached.set(folder, new Set(under(folder).flatMap(one => [one, ...(reached.get(one) ?? [])])))
    floors.set(folder, Math.max(-1, ...under(folder).map(one => floors.get(one) ?? 0)) + 1)
  }
  ;[...imported.keys()].sort().forEach(visit)
  // An import that follows from others gets no arrow.
  const direct = (/** @type {string} */ folder) =>
    under(folder).filter(one => !under(folder).some(other => reached.get(other)?.has(one)))

  const top = Math.max(...floors.values())
  /** @type {Map<string, { x: number, y: number }>} the middle of each box's upper edge, and of each arrow on each floor that it passes */
  const places = new Map()
  /** @type {{ from: string, to: string, isLast: boolean }[]} */
  const lines = []
  /** @type {string[][]} */
  const rows = Array.from({ length: top + 1 }, () => [])
  for (const [folder, floor] of floors) {
    rows[floor]?.push(folder)
    for (const other of direct(folder)) {
      let from = folder
      for (let passed = floor - 1; passed > (floors.get(other) ?? 0); passed--) {
        const to = `${other} ${passed}`
        if (!rows[passed]?.includes(to)) rows[passed]?.push(to)
        lines.push({ from, to, isLast: false })
        from = to
      }
      lines.push({ from, to: other, isLast: true })
    }
  }
  // Each box moves towards its neighbours, so that few arrows cross.
  const pull = (/** @type {string} */ name) => {
    const xs = lines.flatMap(
      ({ from, to }) => places.get(from === name ? to : to === name ? from : '')?.x ?? [],
    )
    return xs.reduce((sum, x) => sum + x, 0) / (xs.length || 1)
  }
  const room = (/** @type {string} */ name) => (floors.has(name) ? BOX_WIDTH + 16 : 20)
  for (let round = 0; round < 40; round++)
    rows.forEach((row, floor) => {
      const wanted = row.map(name => ({ name, x: pull(name) })).sort((a, b) => a.x - b.x)
      let edge = Number.NEGATIVE_INFINITY
      const xs = wanted.map(({ name, x }) => {
        edge = Math.max(edge, x - room(name) / 2) + room(name)
        return edge - room(name) / 2
      })
      // Pushing neighbours apart must not move the row.
      const shift = wanted.reduce((sum, { x }, at) => sum + x - (xs[at] ?? 0), 0) / row.length
      wanted.forEach(({ name }, at) => {
        places.set(name, { x: Math.round((xs[at] ?? 0) + shift), y: 12 + (top - floor) * STEP })
      })
    })
  const allXs = [...places.values()].map(({ x }) => x)
  const left = Math.min(...allXs) - BOX_WIDTH
  for (const place of places.values()) place.x -= left

  const placeOf = (/** @type {string} */ name) => places.get(name) ?? { x: 0, y: 0 }
  const arrows = lines.map(({ from, to, isLast }) => {
    const [a, b] = [placeOf(from), placeOf(to)]
    const line = `M${a.x} ${a.y + BOX_HEIGHT}L${b.x} ${b.y}`
    return isLast ? path(line, 'arrow') : path(`${line}v${BOX_HEIGHT}`)
  })
  const boxes = [...floors.keys()].map(folder => {
    const { x, y } = placeOf(folder)
    const colour = COLOURS[posix.dirname(folder)] ?? 'c'
    const place = { x: x - BOX_WIDTH / 2, y, width: BOX_WIDTH, height: BOX_HEIGHT }
    return box(place, posix.basename(folder), colour)
  })
  const height = top * STEP + BOX_HEIGHT + 24
  return picture(
    'The folders of src, each above those that it imports',
    Math.max(...allXs) - left + BOX_WIDTH,
    height,
    [...new Set(arrows), ...boxes],
  )
}
