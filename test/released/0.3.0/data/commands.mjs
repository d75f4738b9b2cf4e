// Commands and nodes for the scripts that write and read data in the current folder.
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { ControlPort } from 'putnext/node'

const MAIN = fileURLToPath(new URL('dist/cli/main.js', import.meta.resolve('putnext/package.json')))
const COMMAND = fileURLToPath(new URL('command.mjs', import.meta.url))

process.env.PUTNEXT_STATE_DIR = resolve('state')
process.env.PUTNEXT_TICKET_DIR = 'none'
// A test that runs out of time sends this signal. Exit, so that the nodes end too.
process.on('SIGTERM', () => process.exit(1))

/** Runs a command line, which is cut at spaces. */
function run(line, stdin) {
  return new Promise(settle => {
    const env = { ...process.env, NODE_OPTIONS: '' }
    const child = execFile(process.execPath, [COMMAND, ...line.split(' ')], { env }, (error, stdout) =>
      settle({ error, stdout }),
    )
    // A command that reads no input may have ended already.
    child.stdin.on('error', () => {}).end(stdin)
  })
}

/** @returns the output of a command that must succeed */
export async function textOf(line) {
  const { error, stdout } = await run(line, '')
  if (error) throw error
  return stdout
}

/** @returns a command's document of --json, also if it failed, with "." for the current folder */
export async function attempt(line, stdin = '') {
  const { error, stdout } = await run(`${line} --json`, stdin)
  if (stdout === '') throw error ?? new Error(`putnext ${line} printed nothing`)
  return JSON.parse(stdout.replaceAll(process.cwd(), '.'))
}

/** @returns the result of a command that must succeed */
export async function putnext(line, stdin = '') {
  const document = await attempt(line, stdin)
  if (!document.ok) throw new Error(`putnext ${line}: ${JSON.stringify(document)}`)
  return document.result
}

/** Prints a line of read.txt. @param varying - names of fields that differ between runs: only their type is printed */
export function print(title, value, ...varying) {
  const mask = (name, inner) => (varying.includes(name) ? typeof inner : inner)
  console.log(JSON.stringify({ [title]: value }, mask))
}

/** Prints the result of a command that must succeed. */
export const show = async (line, ...varying) => print(line, await putnext(line), ...varying)

/** Prints the exit code and the error code of a command. */
export async function showRefusal(line, stdin = '') {
  const { exitCode, error } = await attempt(line, stdin)
  print(line, { exitCode, code: error?.code })
}

/** Writes the package of a module, without the path of the Putnext that wrote it. */
export async function newModule(name) {
  await putnext(`module new ${name}`)
  const manifest = JSON.parse(readFileSync(`${name}/package.json`, 'utf8'))
  writeFileSync(`${name}/package.json`, JSON.stringify({ ...manifest, devDependencies: undefined }))
}

/** Starts a node in a process of its own. @returns a function that shuts it down */
export async function runNode(file) {
  const child = spawn(process.execPath, [MAIN, 'node', 'run', file], { stdio: ['ignore', 'ignore', 'pipe'] })
  const exit = once(child, 'exit')
  process.on('exit', () => child.kill())
  let log = ''
  await new Promise((ready, fail) => {
    child.stderr.on('data', text => /^ready/m.test((log += text)) && ready())
    exit.then(() => fail(new Error(`${file} did not start: ${log}`)))
  })
  return () => {
    child.kill()
    return exit
  }
}

/** Lets commands reach a node of this process, as ./NAME.sock. */
export async function expose(node) {
  await ControlPort.open(node, { path: resolve(`${node.name}.sock`) })
  node.loop.hold()
  return node
}

/** Asks until the answer is truthy. The test's own time limit ends the wait. */
export async function until(ask) {
  for (;;) {
    const answer = await ask()
    if (answer) return answer
    await new Promise(again => setTimeout(again, 100))
  }
}
