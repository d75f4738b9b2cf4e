// What programs, command lines and files may use of a build, as plain data: names and shapes, no values. record.mjs stores
// it for a release, and surface.test.ts compares today's build with that.

import dgram from 'node:dgram'
import { readFileSync } from 'node:fs'
import { request } from 'node:http'
import net from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { filesUnder } from '../../scripts/project/check/source-text.mjs'

/** @typedef {{ [name: string]: Surface } | string} Surface */

/** @param {string} text */
const parse = text => JSON.parse(text)

/**
 * @param {ReadonlyArray<readonly [string, Surface]>} entries
 * @returns {Surface}
 */
const sorted = entries => Object.fromEntries([...entries].sort(([a], [b]) => (a < b ? -1 : 1)))

/** @param {readonly string[]} names @returns {Surface} */
const set = names => sorted(names.map(name => [name, 'there']))

/** @typedef {{ name: string, members: Set<string>, hidden: Set<string> }} DeclaredClass */

/**
 * The members of each class, and those that a program may not use: the source says so, the running code does not.
 * @param {string} root
 * @returns {readonly DeclaredClass[]}
 */
function declaredClasses(root) {
  /** @type {DeclaredClass[]} */
  const found = []
  for (const path of filesUnder(root, 'src', /(?<!\.test)\.ts$/))
    for (const [, name = '', body = ''] of readFileSync(join(root, path), 'utf8').matchAll(CLASS)) {
      const all = [...body.matchAll(MEMBER)].map(([, tag, access, member = '']) => ({
        isHidden: Boolean(tag ?? access),
        member,
      }))
      const namesOf = (/** @type {typeof all} */ some) => new Set(some.map(({ member }) => member))
      // The first declaration decides, so a public method may have an internal overload.
      const first = all.filter((one, at) => all.findIndex(({ member }) => member === one.member) === at)
      found.push({ name, members: namesOf(all), hidden: namesOf(first.filter(({ isHidden }) => isHidden)) })
    }
  return found.sort((a, b) => a.members.size - b.members.size)
}

const CLASS = /^export (?:abstract )?class (\w+)([\s\S]*?)^\}$/gm
const MEMBER =
  /(@internal\s*\*\/\n)?^ {2}(private |protected )?(?:(?:static|readonly|get|set|async|override) )*\*?(\w+)/gm

/** @param {object} owner @returns {string[]} */
const members = owner =>
  Object.getOwnPropertyNames(owner).filter(name => !/^(constructor|prototype|length|name|_.*)$/.test(name))

/**
 * @param {unknown} value
 * @param {readonly DeclaredClass[]} classes
 * @returns {Surface}
 */
function describeExport(value, classes) {
  if (typeof value !== 'function') return typeof value
  if (!/^class\b/.test(Function.prototype.toString.call(value))) return 'function'
  // A socket has most of its calls from Node's own class.
  const bases = [dgram.Socket, net.Socket, net.Server].filter(base => value.prototype instanceof base)
  // An error has some of its fields from the error that it extends.
  const parent = Object.getPrototypeOf(value)
  if (parent.prototype instanceof Error) bases.push(parent)
  // A class that only adds a constructor has the members of the class that it extends.
  const addsNothing = bases.length + members(value).length + members(value.prototype).length === 0
  if (addsNothing && /^class\b/.test(String(parent))) return describeExport(parent, classes)
  const methods = [value, ...bases].flatMap(({ prototype }) => members(prototype))
  const all = [...members(value).map(name => `static ${name}`), ...methods]
  // Several classes may have one name: it is the smallest that has all of its members.
  const declared = classes.find(
    one => one.name === value.name && members(value.prototype).every(name => one.members.has(name)),
  )
  const { hidden } = declared ?? classes.find(one => one.name === value.name) ?? {}
  const own = set(all.filter(name => !hidden?.has(name.replace('static ', ''))))
  // An entry point's class has the members of the core's class of the same name.
  return parent.name === value.name ? Object.assign({}, describeExport(parent, classes), own) : own
}

/** @param {string} root @returns {Promise<Surface>} */
async function describeExports(root) {
  const classes = declaredClasses(root)
  const { exports: entries } = parse(readFileSync(join(root, 'package.json'), 'utf8'))
  /** @type {Array<readonly [string, Surface]>} */
  const described = []
  for (const [entry, target] of Object.entries(entries)) {
    if (typeof target?.default !== 'string') continue
    const exported = await import(join(root, target.default))
    described.push([
      entry,
      sorted(Object.entries(exported).map(([name, value]) => [name, describeExport(value, classes)])),
    ])
  }
  return sorted(described)
}

/** @param {string} root @returns {Promise<Surface>} */
async function describeCommands(root) {
  const { COMMANDS } = await import(join(root, 'dist/cli/commands.js'))
  return sorted(
    COMMANDS.map((/** @type {any} */ command) => [
      command.name,
      {
        arguments: set((command.arguments ?? []).map((/** @type {any} */ argument) => argument.name)),
        options: sorted(
          Object.entries(command.options ?? {}).map(([name, option]) => [
            name,
            { type: option.type, short: option.short ?? '', choices: set(option.choices ?? []) },
          ]),
        ),
      },
    ]),
  )
}

/** The keys that a file may have, each with those before it. @param {string} path @returns {Surface} */
function describeKeys(path) {
  const schema = parse(readFileSync(path, 'utf8'))
  /** @type {Set<string>} */
  const keys = new Set()
  /** @param {any} part @param {string} at @param {readonly string[]} seen */
  const walk = (part, at, seen) => {
    if (typeof part !== 'object' || part === null) return
    if (typeof part.$ref === 'string') {
      if (seen.includes(part.$ref)) return
      const target = part.$ref
        .slice(2)
        .split('/')
        .reduce((/** @type {any} */ inside, /** @type {string} */ name) => inside[name], schema)
      walk(target, at, [...seen, part.$ref])
    }
    for (const [name, inner] of Object.entries(part.properties ?? {})) {
      keys.add(`${at}${name}`)
      walk(inner, `${at}${name}.`, seen)
    }
    walk(part.items, `${at}[].`, seen)
    walk(part.additionalProperties, `${at}*.`, seen)
    for (const inner of [...(part.anyOf ?? []), ...(part.oneOf ?? []), ...(part.allOf ?? [])])
      walk(inner, at, seen)
  }
  walk(schema, '', [])
  return set([...keys])
}

/** @param {unknown} value @returns {Surface} */
function shapeOf(value) {
  if (Array.isArray(value)) return value.length === 0 ? 'array' : { '[]': shapeOf(value[0]) }
  if (typeof value !== 'object' || value === null) return value === null ? 'null' : typeof value
  return sorted(Object.entries(value).map(([name, inner]) => [name, shapeOf(inner)]))
}

/** A program that talks to a control port by itself, as HTTP and JSON. @type {ReadonlyArray<readonly [string, string, unknown?]>} */
const REQUESTS = [
  ['GET', '/'],
  ['GET', '/status'],
  ['GET', '/plumbing'],
  ['GET', '/counters'],
  ['GET', '/metrics'],
  ['GET', '/events'],
  ['POST', '/ping', { address: '127.0.0.1', count: 1, intervalMs: 10, bytes: 8, timeoutMs: 20_000, ttl: 9 }],
  ['POST', '/plumbing', { op: 'push', stream: 'w0', module: 'impair', options: { loss: '1%' } }],
  ['POST', '/plumbing', { op: 'configure', stream: 'w0', module: 'impair', options: { loss: '2%' } }],
  ['POST', '/plumbing', { op: 'remove', stream: 'w0', module: 'impair' }],
  ['POST', '/plumbing', { op: 'insert', stream: 'w0', module: 'impair', options: {}, below: 'head' }],
  ['POST', '/plumbing', { op: 'pop', stream: 'w0' }],
  ['POST', '/faults', { link: 'w0', impair: { loss: '1%' } }],
  ['POST', '/faults', { link: 'w0', impair: null }],
  ['POST', '/plumbing', { op: 'push', stream: 'w9', module: 'impair' }],
  ['POST', '/plumbing', { op: 'dig' }],
  ['DELETE', '/status'],
  ['GET', '/nothing'],
]

/** @param {string} socketPath @param {string} method @param {string} path @param {unknown} body @returns {Promise<{ status: number | undefined, text: string }>} */
function ask(socketPath, method, path, body) {
  return new Promise((settle, fail) => {
    const asked = request({ socketPath, method, path, agent: false }, answer => {
      let text = ''
      answer.setEncoding('utf8').on('data', chunk => {
        text += chunk
      })
      answer.on('end', () => settle({ status: answer.statusCode, text }))
    })
    asked.on('error', fail).end(body === undefined ? undefined : JSON.stringify(body))
  })
}

/** @param {string} text @returns {Surface} */
function describeAnswer(text) {
  const lines = text.trim().split('\n')
  if (!text.startsWith('{') && !text.startsWith('['))
    return set(lines.flatMap(line => /^# TYPE (.+)/.exec(line)?.[1] ?? []))
  // A stream of events: what there may be besides differs from run to run.
  return shapeOf(parse(lines[0] ?? ''))
}

/** What a node tells: the settings of its TCP, and the shape of each answer. @param {string} root @returns {Promise<Record<string, Surface>>} */
async function describeNode(root) {
  const { checkNodeConfig, ControlPort, Node, Wires } = await import(join(root, 'dist/node/index.js'))
  const links = [{ name: 'w0', driver: 'wire', wire: 'w', addresses: ['10.0.0.1/24'] }]
  const path = join(tmpdir(), `putnext-surface-${process.pid}.sock`)
  const config = checkNodeConfig({ version: 1, name: 'n1', links, services: { echo: true } })
  const node = await Node.start(config, { wires: new Wires() })
  const port = await ControlPort.open(node, { path })
  /** @type {Array<readonly [string, Surface]>} */
  const answers = []
  for (const [method, target, body] of REQUESTS) {
    const { status, text } = await ask(path, method, target, body)
    const name = [method, target, ...(body === undefined ? [] : [JSON.stringify(body)])].join(' ')
    answers.push([name, { [`status ${status}`]: 'there', answer: describeAnswer(text) }])
  }
  const settings = await ask(path, 'POST', '/plumbing', {
    op: 'ioctl',
    stream: 'tcp',
    command: 'tcp.settings',
  })
  await port.close()
  await node.close()
  return { tcpSettings: set(Object.keys(parse(settings.text).answer)), controlPort: sorted(answers) }
}

/** @param {string} root a clone that is built @returns {Promise<Record<string, Surface>>} */
export async function describeSurface(root) {
  const { EXIT_CODES } = await import(join(root, 'dist/cli/exit-codes.js'))
  return {
    exports: await describeExports(root),
    commands: await describeCommands(root),
    exitCodes: set(EXIT_CODES.map((/** @type {[number, string]} */ [code]) => `${code}`)),
    nodeFile: describeKeys(join(root, 'docs/reference/node.schema.json')),
    labFile: describeKeys(join(root, 'docs/reference/lab.schema.json')),
    ...(await describeNode(root)),
  }
}

/**
 * @param {Surface} released
 * @param {Surface | undefined} today
 * @param {string} [at]
 * @returns {string[]} what the release had and today's build has not
 */
export function missingFrom(released, today, at = '') {
  if (typeof released === 'string') return released === today ? [] : [at]
  if (typeof today !== 'object') return [at]
  return Object.entries(released).flatMap(([name, inner]) =>
    missingFrom(inner, today[name], at === '' ? name : `${at} > ${name}`),
  )
}
