/** The README's picture: one node from its drivers to Raft, with the places for a user's code. */
import { box, path, picture } from './svg.mjs'

const [WIDTH, HEIGHT, STEP, GAP, MARGIN] = [150, 28, 52, 12, 12]
/** From the top down: first column, number of columns, title, colour. Yellow boxes are a user's. */
const ROWS: readonly (readonly (readonly [number, number, string, string])[])[] = [
  [
    [0, 2, 'programs: net, http, tls, dgram', 'b'],
    [2, 1, 'RPC, leases, Raft', 'b'],
  ],
  [
    [0, 1, 'udp', 'a'],
    [1, 1, 'tcp', 'a'],
    [2, 1, 'your transport', 'c'],
  ],
  [[0, 3, 'ip', 'a']],
  [
    [0, 1, 'your module', 'c'],
    [1, 1, 'ether', 'a'],
    [2, 1, 'impair', 'a'],
  ],
  [
    [0, 1, 'tun', 'a'],
    [1, 1, 'tap', 'a'],
    [2, 1, 'your driver', 'c'],
  ],
  [[0, 3, 'Linux, in a network namespace', 'd']],
]

const left = (column: number): number => MARGIN + column * (WIDTH + GAP)
const top = (row: number): number => MARGIN + row * STEP

export function drawOverview(): string {
  const arrows = ROWS.slice(1).flatMap((_, row) =>
    [0, 1, 2].flatMap(column => {
      const [x, upper, lower] = [left(column) + WIDTH / 2, top(row) + HEIGHT, top(row + 1)]
      return [
        path(`M${x - 10} ${lower}V${upper}`, 'arrow strong'),
        path(`M${x + 10} ${upper}V${lower}`, 'arrow strong'),
      ]
    }),
  )
  const boxes = ROWS.flatMap((cells, row) =>
    cells.map(([column, span, title, colour]) =>
      box({ x: left(column), y: top(row), width: span * (WIDTH + GAP) - GAP, height: HEIGHT }, title, colour),
    ),
  )
  const [width, height] = [left(3) - GAP + MARGIN, top(ROWS.length - 1) + HEIGHT + MARGIN]
  return picture('The plumbing of a node, from its drivers to Raft', width, height, [...arrows, ...boxes])
}
