/** The files that `putnext module new` writes with a vitest test. The build makes them from docs/examples/modules. */
import { readFileSync } from 'node:fs'
import { PACKAGE_ROOT } from '../../../stack/host/package-path.ts'
import type { Template } from './module-template.ts'

const VITEST_CONFIG = String.raw`// Without "external", vitest would transform all of a linked Putnext, which takes seconds.
export default { test: { testTimeout: 60_000, server: { deps: { external: [/\/dist\/.*\.js$/] } } } }
`

const json = (value: object): string => `${JSON.stringify(value, null, 2)}\n`

/** @param manifest - the package.json of a plain module of that name */
export function kindTemplate(
  name: string,
  kind: string,
  isTyped: boolean,
  manifest: { readonly devDependencies?: object },
): Template {
  const extension = isTyped ? 'ts' : 'mjs'
  const built = readFileSync(`${PACKAGE_ROOT}dist/cli/module/templates.json`, 'utf8')
  const { code, test, readme, tools } = JSON.parse(built.replaceAll('%NAME%', name))[`${kind}.${extension}`]
  // Node reads no TypeScript in installed packages, so packing compiles it.
  const packed = `${name}.${isTyped ? 'js' : 'mjs'}`
  const scripts = { check: 'tsc', prepack: `tsc --ignoreConfig --noCheck --module nodenext ${name}.ts` }
  const compilerOptions = {
    strict: true,
    module: 'nodenext',
    noEmit: true,
    allowImportingTsExtensions: true,
    erasableSyntaxOnly: true,
    verbatimModuleSyntax: true,
    skipLibCheck: true,
  }
  return {
    [`${name}.${extension}`]: code,
    [`${name}.test.${extension}`]: test,
    'package.json': json({
      ...manifest,
      exports: `./${packed}`,
      files: [packed],
      scripts: { test: 'vitest run', ...(isTyped && scripts) },
      devDependencies: { ...manifest.devDependencies, ...tools },
    }),
    ...(isTyped && { 'tsconfig.json': json({ compilerOptions }) }),
    'vitest.config.mjs': VITEST_CONFIG,
    'README.md': readme,
  }
}
