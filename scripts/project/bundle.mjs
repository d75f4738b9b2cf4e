// Makes dist/bundle: the commands in a few files instead of a thousand. A node starts in half of the processor time from there, and a
// lab starts hundreds. src/lab/node-program.ts uses it as long as nothing in dist/ is newer. The same commands are in dist/bundle/commands,
// with what V8 has compiled of them: src/cli/bundled.ts starts short commands from there. The page is bundled first.

import { spawnSync } from 'node:child_process'
import { mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, relative } from 'node:path'
import { fileURLToPath } from 'node:url'
import { rolldown } from 'rolldown'
import './build-page.mjs'

const root = fileURLToPath(new URL('../../', import.meta.url))
const folder = `${root}dist/bundle`
const commands = `${folder}/commands`

/**
 * Files that are found from where a script lies are still found.
 * @param {string} here - what gives the URL of the bundle
 * @param {string} folder - of the bundle
 */
const places = (here, folder) => ({
  name: 'places',
  transform: {
    filter: { code: /import\.meta\.(url|dirname)/ },
    handler: (/** @type {string} */ code, /** @type {string} */ path) => {
      const from = (/** @type {string} */ to) => JSON.stringify(relative(folder, to))
      return code
        .replaceAll('import.meta.url', `new URL(${from(path)}, ${here}).href`)
        .replaceAll('import.meta.dirname', `new URL(${from(dirname(path))}, ${here}).pathname`)
    },
  },
})

/** A script of V8 alone cannot import: what is no part of it comes through a function that it is given. */
const imports = {
  name: 'imports',
  transform: {
    filter: { code: /\bimport\(/ },
    handler: (/** @type {string} */ code) =>
      code.replace(/\bimport\((?=__rewriteRelativeImportExtension|['"](?!\.|putnext))/g, 'importModule('),
  },
}

/** @param {string} input @param {import('rolldown').RolldownPluginOption[]} plugins */
const bundleOf = (input, plugins) =>
  rolldown({
    input: `${root}dist/cli/${input}`,
    platform: 'node',
    treeshake: false,
    // Packages stay what they are.
    external: /^[^./]/,
    plugins,
    onLog: (level, { code, message }) => {
      if (level === 'warn' && code !== 'INEFFECTIVE_DYNAMIC_IMPORT') console.error(message)
    },
  })

rmSync(folder, { recursive: true, force: true })
const bundle = await bundleOf('main.js', [places('import.meta.url', folder)])
await bundle.write({ dir: folder, format: 'esm' })
await bundle.close()

const single = await bundleOf('run-process.js', [places('bundleUrl', commands), imports])
const minify = { compress: false, mangle: false, codegen: { removeWhitespace: true } }
const { output } = await single.generate({
  format: 'cjs',
  minify,
  entryFileNames: '[name].cjs',
  chunkFileNames: '[name]-[hash].cjs',
})
await single.close()
mkdirSync(commands)
for (const chunk of output) {
  if (chunk.type !== 'chunk') continue
  const text = `(function(require,exports,module,importModule,bundleUrl){${chunk.code}\n})`
  // One byte for each character is read fastest.
  const escaped = text.replace(/[^\0-\x7f]/g, one => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`)
  writeFileSync(`${commands}/${chunk.fileName}`, escaped)
}

// What these commands call is compiled. There is no such node.
for (const words of [
  '--help',
  'node status x',
  'kv get x y',
  'job list x',
  'ping x 1',
  'lab exec x/x -- true',
  'lab fault x kill x',
  'lab status x',
  'lab down x',
  'view x',
  'mapreduce x -m cat -i / -o /x',
])
  spawnSync(process.execPath, [`${root}scripts/project/compile-bundle.mjs`, ...words.split(' ')], {
    env: { ...process.env, PUTNEXT_STATE_DIR: '/nonexistent' },
    stdio: 'ignore',
  })
