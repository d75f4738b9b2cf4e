// Writes the values of numeric constants into the compiled files in dist/, or in the folder that is given. V8 treats whatever a module
// imports or exports as a variable: it loads and checks the value at each use, also in optimized code. Headers are read and written with
// hundreds of such offsets and flags. Lines stay where they are, so source maps hold.

import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { parseAst } from 'rolldown/parseAst'

/** @typedef {any} Syntax - a node of ESTree */
/** @typedef {{ text: string, body: Syntax[], own: Map<string, number>, exported: Map<string, number> }} Compiled */

const folder = resolve(process.argv[2] ?? fileURLToPath(new URL('../../dist', import.meta.url)))

/** @type {Record<string, (a: number, b: number) => number>} */
const OPERATORS = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '|': (a, b) => a | b,
  '<<': (a, b) => a << b,
}

/** @param {Syntax} node @param {Map<string, number>} known @returns {number | undefined} */
function numberOf(node, known) {
  if (node.type === 'Literal') return typeof node.value === 'number' ? node.value : undefined
  if (node.type === 'Identifier') return known.get(node.name)
  if (node.type === 'UnaryExpression' && node.operator === '-') {
    const value = numberOf(node.argument, known)
    return value === undefined ? undefined : -value
  }
  if (node.type !== 'BinaryExpression') return undefined
  const [left, right] = [numberOf(node.left, known), numberOf(node.right, known)]
  return left === undefined || right === undefined ? undefined : OPERATORS[node.operator]?.(left, right)
}

/** @type {Map<string, Compiled>} */
const files = new Map()

/** Reads a file and finds its constants, after those of the files that it imports. @param {string} path @returns {Compiled} */
function read(path) {
  const known = files.get(path)
  if (known !== undefined) return known
  const text = readFileSync(path, 'utf8')
  /** @type {Compiled} */
  const file = { text, body: parseAst(text).body, own: new Map(), exported: new Map() }
  files.set(path, file)
  for (const statement of file.body) {
    if (/^\..*\.js$/.test(statement.source?.value))
      takeFrom(file, statement, read(join(dirname(path), statement.source.value)).exported)
    else declare(file, statement)
  }
  return file
}

/** @param {Compiled} file @param {Syntax} statement - an import or a re-export @param {Map<string, number>} values */
function takeFrom({ own, exported }, statement, values) {
  for (const { imported, local, exported: outer } of statement.specifiers ?? []) {
    const value = values.get((outer === undefined ? imported : local)?.name)
    if (value === undefined) continue
    if (outer === undefined) own.set(local.name, value)
    else exported.set(outer.name, value)
  }
}

/** @param {Compiled} file @param {Syntax} statement */
function declare({ own, exported }, statement) {
  const declaration = statement.declaration ?? statement
  if (declaration.kind !== 'const') return
  for (const { id, init } of declaration.declarations) {
    const value = numberOf(init, own)
    if (id.type !== 'Identifier' || !Number.isSafeInteger(value) || Object.is(value, -0)) continue
    own.set(id.name, Number(value))
    if (declaration !== statement) exported.set(id.name, Number(value))
  }
}

/** The places in a node at which a name is certainly read. A name at any other place is left as it is. */
const READS = new Set(
  `BinaryExpression.left BinaryExpression.right UnaryExpression.argument LogicalExpression.left LogicalExpression.right
  AssignmentExpression.right AssignmentPattern.right VariableDeclarator.init ReturnStatement.argument SwitchCase.test
  ConditionalExpression.consequent ConditionalExpression.alternate CallExpression.arguments NewExpression.arguments
  ArrayExpression.elements`.split(/\s+/),
)
/** The places at which a name may be declared again. */
const DECLARES =
  /\.(id|params|param)$|^(ArrayPattern\.elements|AssignmentPattern\.left|RestElement\.argument|ObjectPattern\.value)$/

/** Calls `visit` with each identifier and its place. @param {Syntax} node @param {string} place @param {(name: Syntax, place: string) => void} visit */
function walk(node, place, visit) {
  if (node.type === 'Identifier') return visit(node, place)
  const type = place === 'ObjectPattern.properties' && node.type === 'Property' ? 'ObjectPattern' : node.type
  for (const key in node) {
    const child = node[key]
    if (typeof child !== 'object' || child === null) continue
    const at = key === 'property' && node.computed ? 'ArrayExpression.elements' : `${type}.${key}`
    for (const each of Array.isArray(child) ? child : [child])
      if (each?.type !== undefined) walk(each, at, visit)
  }
}

/** @param {Compiled} file @returns {string} */
function folded({ text, body, own }) {
  /** @type {Syntax[]} */
  const uses = []
  const hidden = new Set()
  const outermost = new Set(
    body.flatMap(one => (one.declaration ?? one).declarations ?? []).map(({ id }) => id),
  )
  walk({ type: 'Program', body }, '', (name, place) => {
    if (!own.has(name.name)) return
    if (READS.has(place)) uses.push(name)
    else if (DECLARES.test(place) && !outermost.has(name)) hidden.add(name.name)
  })
  let [result, from] = ['', 0]
  for (const { name, start, end } of uses.sort((a, b) => a.start - b.start)) {
    if (hidden.has(name)) continue
    const value = Number(own.get(name))
    result += text.slice(from, start) + (value < 0 ? `(${value})` : `${value}`).padEnd(name.length)
    from = end
  }
  return result + text.slice(from)
}

for (const name of readdirSync(folder, { recursive: true, encoding: 'utf8' })) {
  if (!name.endsWith('.js') || name.startsWith('bundle/')) continue
  const file = read(join(folder, name))
  const text = file.own.size === 0 ? file.text : folded(file)
  if (text !== file.text) writeFileSync(join(folder, name), text)
}
