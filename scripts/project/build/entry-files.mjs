// Writes the small files of dist/ that only lead to another one.

import { writeFileSync } from 'node:fs'

/** @param {string} file an expression for the path or URL of the entry file @param {string} jest one for Jest's object */
const findMain = (file, jest) => `const main = vm.runInThisContext('globalThis')
main[Symbol.for('putnext.testGlobal')] = new WeakRef(globalThis)
if (main.Object !== Object) globalThis[Symbol.for('putnext.jest')] = ${jest}
const load = () => main.process.getBuiltinModule('node:module').createRequire(${file})('./index.js')`

/**
 * Writes the two files through which programs reach putnext/simulate. The simulator patches Node itself, so it must
 * run in Node's main context. Jest and vitest's VM pools load these files into the context of a test file.
 * src/lab/simulate/runner/context.ts goes on from there.
 * @param {string} folder of the simulator's index.js @param {readonly string[]} names that it exports
 */
export function writeEntryFiles(folder, names) {
  const common = `const vm = require('node:vm')
function findJest() {
  try {
    return require('@jest/globals').jest
  } catch {
    // The context belongs to another runner.
  }
}
${findMain('__filename', 'findJest()')}
module.exports = load()
`
  // Node cannot require a module while an import() is loading a part of it, nor from the archives of Yarn. A top-level
  // await would keep Node from requiring this file. So the import is static, and another context leaves its copy unused.
  const module = `import vm from 'node:vm'
import * as here from './index.js'
${findMain('import.meta.url', 'import.meta.jest')}
export const { ${names.join(', ')} } = main.Object === Object ? here : load()
`
  writeFileSync(`${folder}/entry.cjs`, common)
  writeFileSync(`${folder}/entry.mjs`, module)
}

/** @param {string} dist @param {string} name of a program that starts from the compile cache */
export function writeStarter(dist, name) {
  const up = '../'.repeat(name.split('/').length - 1)
  const code = `import { start } from "${up}cli/start.js";\nawait start("${name}.run.js");\n`
  writeFileSync(`${dist}/${name}.js`, code)
}
