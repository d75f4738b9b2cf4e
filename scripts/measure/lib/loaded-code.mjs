// Finds the code that a run of the command loads. V8's coverage names the files, and their source maps name the sources.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, relative } from 'node:path'
import { fileURLToPath } from 'node:url'

const ROOT = fileURLToPath(new URL('../../../', import.meta.url))
const read = (/** @type {string} */ path) => readFileSync(path, 'utf8')

/**
 * Runs `putnext` to its end. A node is ended as soon as it is ready.
 * @param {readonly string[]} words
 * @param {NodeJS.ProcessEnv} variables added to the environment
 * @param {string} root of the package, ending in a slash
 * @returns {Promise<{ pid: number | undefined, readyMs: number }>} `readyMs` is NaN if no node was ready
 */
export async function runCommand(words, variables, root = ROOT) {
  const began = performance.now()
  const child = spawn(process.execPath, [`${root}dist/cli/main.js`, ...words], {
    env: { ...process.env, ...variables },
    stdio: ['ignore', 'ignore', 'pipe'],
  })
  let said = ''
  let readyMs = Number.NaN
  child.stderr.on('data', text => {
    said += text
    if (child.killed || !/^ready: /m.test(said)) return
    readyMs = performance.now() - began
    child.kill()
  })
  const [code] = await once(child, 'close')
  if (code !== 0) throw new Error(`putnext ${words.join(' ')} ended with ${code}: ${said}`)
  return { pid: child.pid, readyMs }
}

/** @param {string} file @returns {string[]} paths from the root */
export function sourcesOf(file) {
  /** @type {string[]} */
  const sources = existsSync(`${file}.map`) ? JSON.parse(read(`${file}.map`)).sources : []
  return sources.map(source => relative(ROOT, join(dirname(file), source)))
}

/**
 * @param {readonly string[]} words
 * @returns {Promise<{ files: number, bytes: number, sources: string[], lines: number }>} `lines` are those of src/
 */
export async function loadedCode(words) {
  const folder = mkdtempSync(join(tmpdir(), 'putnext-loaded-'))
  try {
    const { pid } = await runCommand(words, {
      NODE_V8_COVERAGE: folder,
      NODE_DISABLE_COMPILE_CACHE: '1',
      PUTNEXT_STATE_DIR: folder,
    })
    const coverage = readdirSync(folder).find(name => name.startsWith(`coverage-${pid}-`))
    /** @type {{ url: string }[]} */
    const scripts = JSON.parse(read(`${folder}/${coverage}`)).result
    const files = scripts.filter(({ url }) => url.startsWith('file:')).map(({ url }) => fileURLToPath(url))
    const sources = files.flatMap(sourcesOf)
    const own = sources.filter(path => path.startsWith('src/'))
    return {
      files: files.length,
      bytes: files.reduce((sum, file) => sum + read(file).length, 0),
      sources,
      lines: own.reduce((sum, path) => sum + read(ROOT + path).split('\n').length, 0),
    }
  } finally {
    rmSync(folder, { recursive: true })
  }
}
