// How the demo tells what it does: numbered chapters, indented figures, and every claim checked where it is made.

import { spawn, spawnSync } from 'node:child_process'
import { styleText } from 'node:util'

const CLI = 'dist/cli/main.js'
const colors = process.stdout.isTTY === true && !process.env['NO_COLOR']
const began = performance.now()
let chapters = 0

/** @param {Parameters<typeof styleText>[0]} style @param {string} text */
function paint(style, text) {
  return colors ? styleText(style, text) : text
}

/** @param {string} title */
export function chapter(title) {
  const seconds = ((performance.now() - began) / 1_000).toFixed(1)
  console.log(`\n${paint('bold', `${++chapters}. ${title}`)}  ${paint('gray', `[${seconds} s]`)}`)
}

/** @param {string} text */
export function tell(text) {
  for (const line of text.split('\n')) console.log(`   ${line}`)
}

/** Shows a command as the reader would type it. @param {readonly string[]} args */
export function show(args, program = 'putnext', end = '') {
  const words = args.map(word => (/^[\w./:=,%-]+$/.test(word) ? word : JSON.stringify(word)))
  tell(paint('cyan', `$ ${program} ${words.join(' ')}${end}`))
}

/** A claim that did not hold: the demo fails, saying which. */
export class NotSo extends Error {}

/** @param {boolean} holds @param {string} claim */
export function check(holds, claim) {
  if (!holds) throw new NotSo(`this should hold, and does not: ${claim}`)
  console.log(`   ${paint('green', 'ok')}  ${claim}`)
}

/**
 * @typedef {object} Ended
 * @property {number} code
 * @property {string} stdout
 * @property {string} stderr
 */

/** @type {Set<import('node:child_process').ChildProcess>} */
const children = new Set()

/** Ends whatever the demo has started and is not done. */
export function endChildren() {
  for (const child of children) child.kill('SIGTERM')
}

/** @param {string} name @returns {boolean} whether the program is on the PATH */
export const hasProgram = name => spawnSync(name, ['-V']).error === undefined

/** @param {readonly string[]} args of Node */
function start(args, input = '') {
  const child = spawn(process.execPath, args)
  // A command that ends early says why by its exit code.
  child.stdin.on('error', () => {}).end(input)
  children.add(child)
  const ended = { code: -1, stdout: '', stderr: '' }
  child.stdout.on('data', chunk => {
    ended.stdout += chunk
  })
  child.stderr.on('data', chunk => {
    ended.stderr += chunk
  })
  /** @type {Promise<Ended>} */
  const end = new Promise((settle, reject) => {
    child.on('error', reject)
    child.on('close', code => {
      children.delete(child)
      settle({ ...ended, code: code ?? -1 })
    })
  })
  return { child, end, said: () => ended.stderr, printed: () => ended.stdout }
}

/** Starts a putnext command in the background. @param {readonly string[]} args */
export function begin(args) {
  show(args, 'putnext', ' &')
  return start([CLI, ...args])
}

/** Starts a program in the background. @param {readonly string[]} args of Node */
export function beginNode(args) {
  show(args, 'node', ' &')
  return start(args)
}

/** Longer than any step of the demo takes, on a machine that is busy with something else. */
const STEP_LIMIT_MS = 60_000

/**
 * Waits for something that a command in the background does.
 * @param {ReturnType<typeof start>} command @param {() => boolean} isDone @param {string} what it must do
 */
export async function until(command, isDone, what) {
  const deadline = performance.now() + STEP_LIMIT_MS
  while (!isDone()) {
    if (command.child.exitCode !== null || performance.now() > deadline)
      throw new NotSo(`the command did not ${what}: ${command.said()}`)
    await new Promise(resolve => setTimeout(resolve, 20))
  }
}

/** @param {readonly string[]} args of Node @param {boolean} [mayFail] @returns {Promise<Ended>} */
async function finish(args, mayFail = false, input = '') {
  const ended = await start(args, input).end
  if (ended.code !== 0 && !mayFail)
    throw new NotSo(`node ${args.join(' ')} ended with ${ended.code}:\n${ended.stdout}${ended.stderr}`)
  return ended
}

/** Shows and runs a program. @param {readonly string[]} args of Node */
export function node(args) {
  show(args, 'node')
  return finish(args)
}

/**
 * Shows and runs a putnext command.
 * @param {readonly string[]} args
 * @param {{ quiet?: boolean, mayFail?: boolean, input?: string }} [options]
 */
export function putnext(args, options = {}) {
  if (!options.quiet) show(args)
  return finish([CLI, ...args], options.mayFail, options.input)
}

/**
 * The result of a command as JSON.
 * @param {readonly string[]} args
 * @param {{ quiet?: boolean, mayFail?: boolean }} [options]
 * @returns {Promise<any>}
 */
export async function putnextJson(args, options = {}) {
  if (!options.quiet) show(args)
  const dashes = args.indexOf('--')
  const at = dashes < 0 ? args.length : dashes
  const { stdout } = await putnext([...args.slice(0, at), '--json', ...args.slice(at)], {
    ...options,
    quiet: true,
  })
  return JSON.parse(stdout).result
}
