// The six floors of src, with the folders that each has.

import { filesUnder } from '../../scripts/project/check/source-text.mjs'
import { box, picture, text } from './svg.mjs'

/** From the top down. The core has the colour `a`. */
const FLOORS = ['features', 'tools', 'distributed', 'lab', 'node', 'stack']
const [LEFT, BOX_WIDTH, BOX_HEIGHT, GAP, COLUMNS] = [100, 84, 26, 6, 7]

/** @param {string} root @param {string} floor @returns {string[]} */
function foldersOf(root, floor) {
  const paths = filesUnder(root, `src/${floor}`, /\.tsx?$/).map(path => path.split('/').slice(2, -1))
  return [...new Set(paths.flatMap(([folder]) => folder ?? []))].filter(name => name !== 'testing').sort()
}

/** @param {string} root */
export function drawLayers(root) {
  const shapes = []
  let top = 12
  for (const floor of FLOORS) {
    const folders = foldersOf(root, floor)
    shapes.push(text(12, top + BOX_HEIGHT / 2, floor, 'bold'))
    for (const [at, folder] of folders.entries()) {
      const x = LEFT + (at % COLUMNS) * (BOX_WIDTH + GAP)
      const y = top + Math.floor(at / COLUMNS) * (BOX_HEIGHT + GAP)
      const colour = ['features', 'distributed'].includes(floor) ? 'c' : 'a'
      shapes.push(box({ x, y, width: BOX_WIDTH, height: BOX_HEIGHT }, folder, colour))
    }
    top += Math.ceil(folders.length / COLUMNS) * (BOX_HEIGHT + GAP) + 2 * GAP
  }
  const width = LEFT + COLUMNS * (BOX_WIDTH + GAP) + GAP
  return picture(
    'The six floors of src; the distributed layer is yellow, and the core blue',
    width,
    top - GAP,
    shapes,
  )
}
