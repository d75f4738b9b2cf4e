import { isBuiltin } from 'node:module'
import { formatImage, parseImage } from '../../src/features/centre/managed/image-file.ts'
import { parseContents } from '../../src/features/centre/service/package/archive.ts'
import { resolveIn } from '../../src/node/modules/resolve-import.ts'
import { assert, StackError } from '../../src/stack/base/errors.ts'
import type { FuzzTarget } from './target.ts'

const ASSIGNMENT = { id: 'a', values: {}, local: [], packages: [], onTrial: false, restart: 0 }

function outcomeOf(act: () => void): string {
  try {
    act()
    return 'accepted'
  } catch (error) {
    if (!(error instanceof StackError)) throw error
    return error.message.slice(0, 26)
  }
}

export const targets: readonly FuzzTarget[] = [
  {
    // Lines: package.json, a name to import, and paths. The tar reader is asynchronous; release.test.ts mutates for it.
    name: 'package-contents',
    seeds: [
      '{"name":"a","version":"1.0.0","main":"lib"}\n./b\npackage/lib/index.js\npackage/lib/b.json',
      '{"name":"@a/b","version":"2","exports":{".":[{"import":"./a.js"}],"./x/*":"./*.js"}}\n@a/b/x/a\np/a.js',
      '{"name":"a","version":"1","keywords":["putnext-module"],"imports":{"#b":"./index.js"}}\n#b\np/index.js',
      '{"name":"putnext","version":"1"}\nyaml\np/dist/cli/main.js\np/node_modules/yaml/package.json',
    ].map(seed => Buffer.from(seed)),
    run: input =>
      outcomeOf(() => {
        const [manifest = '', name = '', ...paths] = Buffer.from(input).toString().split('\n')
        const data = Buffer.from(manifest)
        const { files, entry } = parseContents(
          ['package/package.json', ...paths].map(path => ({ header: { name: path, type: 'file' }, data })),
        )
        for (const path of files.keys()) assert(!/^\/|(^|\/)\.\.(\/|$)/.test(path), 'paths stay inside')
        const found = resolveIn(files, name, entry, 'import')
        assert(found === null || files.has(found) || isBuiltin(found), 'imports stay inside')
      }),
  },
  {
    // Few mutations leave JSON valid, so this one makes it. Lines: a name to import, a key, its target, and paths.
    name: 'package-imports',
    seeds: ['a/x/b\n./x/*\n./*.js\nb.js', '#b\n#b\n./b.js\nb.js', '../b\n.\nb\nb/index.js'].map(seed =>
      Buffer.from(seed),
    ),
    run: input =>
      outcomeOf(() => {
        const [name = '', key = '', target = '', ...paths] = Buffer.from(input).toString().split('\n')
        const map = { [key]: { import: target }, '.': './lib/a.js' }
        const data = Buffer.from(JSON.stringify({ name: 'a', version: '1', exports: map, imports: map }))
        const { files, entry } = parseContents(
          ['package.json', 'lib/a.js', ...paths].map(path => ({
            header: { name: `p/${path}`, type: 'file' },
            data,
          })),
        )
        const found = resolveIn(files, name, entry, 'import')
        assert(found === null || files.has(found) || isBuiltin(found), 'imports stay inside')
      }),
  },
  {
    name: 'image-file',
    seeds: [formatImage(ASSIGNMENT)],
    run: input =>
      outcomeOf(() => {
        const { assignment } = parseImage(Buffer.from(input))
        assert(JSON.stringify(assignment) === JSON.stringify(ASSIGNMENT), 'a changed image is refused')
      }),
  },
]
