import { describe, expect, it } from 'vitest'
import { checkLayers } from '../../scripts/project/check/check-layers.mjs'
import { findCircles } from '../../scripts/project/check/circles.mjs'
import { ROOT, Tree } from './tree.ts'

const judged = (files: Record<string, string>): string[] => {
  using tree = new Tree(files)
  return checkLayers(tree.root).problems
}

describe('check-layers', () => {
  it('passes the tree as it is, and looks at all of it', () => {
    const { files, problems } = checkLayers(ROOT)
    expect(problems).toEqual([])
    expect(files).toBeGreaterThan(20)
  })

  it('lets other folders import only the files of doors.txt, and reports one that is not used', () => {
    const both = `import { a } from '../base/open.ts'\nimport { b } from '../base/inner.ts'`
    expect(
      judged({
        'src/stack/base/doors.txt': 'open.ts\r\nunused.ts\r\n',
        'src/stack/base/open.ts': `import { b } from './inner.ts'`,
        'src/stack/streams/a.ts': both,
        'src/stack/streams/a.test.ts': both,
      }),
    ).toEqual([
      'src/stack/streams/a.ts:2: inner.ts is private; use a file that src/stack/base/doors.txt lists, or add it there',
      'src/stack/base/doors.txt: no other folder imports unused.ts; remove the line',
    ])
  })

  it("lets the distributed layer import only the files of the core's doors.txt", () => {
    const both = (root: string): string =>
      `import '${root}/stack/base/open.ts'\nimport '${root}/stack/base/inner.ts'`
    const refusal = 'stack/base/inner.ts is private; use a file that src/doors.txt lists, or add it there'
    expect(
      judged({
        'src/doors.txt': '# A group\nstack/base/open.ts\nstack/base/unused.ts\n',
        'src/node/a.ts': `${both('..')}\nimport '../stack/base/unused.ts'`,
        'src/distributed/rpc/a.ts': both('../..'),
        'src/features/f/a.ts': `${both('../..')}\nimport '../../distributed/rpc/a.ts'`,
        'src/features/f/a.test.ts': both('../..'),
      }),
    ).toEqual([
      `src/distributed/rpc/a.ts:2: ${refusal}`,
      `src/features/f/a.ts:2: ${refusal}`,
      'src/doors.txt: no file of the distributed layer imports stack/base/unused.ts; remove the line',
    ])
  })

  it.each([
    [
      'an import of a floor above',
      'src/stack/base/a.ts',
      `import { x } from '../streams/x.ts'`,
      'stack/base may import nothing; not stack/streams',
    ],
    [
      'the class Node in a feature',
      'src/features/f/a.ts',
      `import type { Node } from '../../node/node.ts'`,
      'may not name the class Node',
    ],
    [
      'a type of a floor above',
      'src/stack/inet/ip/a.ts',
      `import type { X } from '../../driver/x.ts'`,
      'not stack/driver',
    ],
    [
      'an implementation behind its contract',
      'src/stack/socket/a.ts',
      `import { x } from '../inet/x.ts'`,
      'not stack/inet',
    ],
    [
      'a dynamic import of a floor above',
      'src/stack/streams/a.ts',
      `await import('../inet/x.ts')`,
      'not stack/inet',
    ],
    [
      'an import of the whole package',
      'src/stack/inet/a.ts',
      `import { x } from '../../entry/index.ts'`,
      'which re-exports folders above',
    ],
    ['a folder that the table does not know', 'src/utils/a.ts', 'export {}', 'src/utils is not in the table'],
    [
      'an import from outside src',
      'src/tools/cli/a.ts',
      `import { x } from '../../../test/x.ts'`,
      'leaves src',
    ],
    [
      'an import of a test',
      'src/node/a.ts',
      `import { x } from '../stack/inet/x.test.ts'`,
      'imports the test file',
    ],
    [
      'an import of test helpers',
      'src/node/a.ts',
      `import { x } from '../stack/streams/testing/x.ts'`,
      'which is for tests',
    ],
    [
      'a builtin in a core',
      'src/stack/inet/a.ts',
      `import { readFileSync } from 'node:fs'`,
      'inet may not use node:fs',
    ],
    [
      'another builtin in a driver',
      'src/stack/driver/a.ts',
      `import net from 'node:net'`,
      'driver may not use node:net',
    ],
    [
      'yaml below the configuration',
      'src/stack/socket/a.ts',
      `import { parse } from 'yaml'`,
      'socket may not use the package yaml',
    ],
    [
      'any other package',
      'src/tools/cli/a.ts',
      `import chalk from 'chalk'`,
      'cli may not use the package chalk',
    ],
    [
      'code in an index',
      'src/stack/base/index.ts',
      `export * from './a.ts'\nexport const x = 1`,
      'does more than re-export',
    ],
    ['a file without code', 'src/node/base/a.ts', `export * from './b.ts'`, 'only re-exports'],
    ['an import in an index', 'src/stack/base/index.ts', `import './a.ts'`, 'does more than re-export'],
    [
      'the layer in the core',
      'src/node/a.ts',
      `import type { X } from '../distributed/rpc/x.ts'`,
      'not distributed/rpc',
    ],
    [
      'the layer in a command of the core',
      'src/tools/cli/a.ts',
      `await import('../../distributed/store/x.ts')`,
      'not distributed/store',
    ],
    [
      'a feature in a library',
      'src/distributed/rpc/a.ts',
      `import '../../features/f/x.ts'`,
      'not features/*',
    ],
    [
      'a feature in the core',
      'src/tools/cli/a.ts',
      `import '../../features/f/cli/x.ts'`,
      'not features/*/cli',
    ],
    [
      'a protocol in a service',
      'src/features/f/service/a.ts',
      `import '../../../stack/inet/x.ts'`,
      'not stack/inet',
    ],
    ['a lab in a service', 'src/features/f/service/a.ts', `import '../lab/x.ts'`, 'not features/*'],
    ['a command in a lab', 'src/features/f/lab/a.ts', `import '../cli/x.ts'`, 'not features/*/cli'],
    [
      'a list of features in a command',
      'src/tools/cli/a.ts',
      `import '../../entry/features.ts'`,
      'which re-exports folders above',
    ],
    ['a later folder of node', 'src/node/config/a.ts', `import '../links/x.ts'`, 'not node/links'],
    ['the type Node below it', 'src/node/links/a.ts', `import type { Node } from '../node.ts'`, 'not node'],
    ['the control port in node.ts', 'src/node/node.ts', `import './control/x.ts'`, 'not node/control'],
    ['a folder in a file below it', 'src/node/features.ts', `import './base/x.ts'`, 'not node/base'],
    [
      'a folder of node without a place',
      'src/node/utils/a.ts',
      'export {}',
      'src/node/utils is not in the table',
    ],
    ['a protocol in a service', 'src/node/services/a.ts', `import '../../stack/inet/x.ts'`, 'not stack/inet'],
    [
      'a mode below the reading of files',
      'src/lab/file/a.ts',
      `import type { X } from '../netns/x.ts'`,
      'not lab/netns',
    ],
    [
      'a command above a floor',
      'src/lab/file/a.ts',
      `import { x } from '../../tools/cli/x.ts'`,
      'not tools/cli',
    ],
  ])('refuses %s', (_, path, source, message) => {
    const problems = judged({ [path]: source })
    expect(problems).toHaveLength(1)
    expect(problems[0]).toContain(message)
    expect(problems[0]).toContain(path)
  })

  it.each([
    ['its own folder', 'src/stack/inet/ip/a.ts', `import { x } from '../wire/x.ts'`],
    [
      'a floor below',
      'src/stack/driver/a.ts',
      `import { x } from '../host/x.ts'\nimport { open } from 'node:fs'`,
    ],
    [
      'configuration at the top',
      'src/lab/file/a.ts',
      `import { parse } from 'yaml'\nimport * as v from 'valibot'`,
    ],
    [
      'the runner in a test',
      'src/stack/inet/a.test.ts',
      `import { it } from 'vitest'\nimport fs from 'node:fs'`,
    ],
    [
      'an implementation in a test of its contract',
      'src/stack/socket/a.test.ts',
      `import { x } from '../inet/x.ts'`,
    ],
    ['an earlier folder of node', 'src/node/links/a.ts', `import '../config/x.ts'\nimport 'node:fs'`],
    ['a whole node in a test', 'src/node/links/a.test.ts', `import { Node } from '../node.ts'`],
    ['helpers in a test', 'src/stack/inet/a.test.ts', `import { x } from '../streams/testing/x.ts'`],
    ['what tests share', 'src/stack/inet/a.test.ts', `import { x } from '../../../test/support/x.ts'`],
    ['the word in a comment', 'src/stack/base/a.ts', `// import { x } from '../cli/x.ts'\nexport {}`],
    [
      'an index that re-exports',
      'src/stack/inet/index.ts',
      `// All of it.\nexport * from './a.ts'\nexport type {\n  B,\n} from './b.ts'\nexport {\n  c,\n  type C,\n} from './c.ts'\n`,
    ],
    [
      'the front door',
      'src/entry/index.ts',
      `export * from '../tools/cli/index.ts'\nexport { x } from '../stack/base/x.ts'`,
    ],
  ])('allows %s', (_, path, source) => {
    expect(judged({ [path]: source })).toEqual([])
  })

  it.each([
    ['values', `import { b } from './b.ts'`, `import { a } from './a.ts'`],
    ['types', `import type { B } from './b.ts'`, `import type { A } from './a.ts'`],
    ['both', `import type { B } from './b.ts'`, `await import('./a.ts')`],
  ])('refuses a circle of %s', (_, a, b) => {
    const problems = judged({ 'src/stack/base/a.ts': a, 'src/stack/base/b.ts': b, 'src/stack/base/c.ts': a })
    expect(problems).toEqual([
      'src/stack/base/a.ts -> src/stack/base/b.ts -> src/stack/base/a.ts: files import each other in a circle',
    ])
  })

  it('puts node/node-feature.ts above the folders whose hooks it joins', () => {
    const node = { 'src/node/node.ts': `import type { NodeFeature } from './node-feature.ts'` }
    const type = `import type { Node } from './node.ts'`
    expect(judged({ 'src/node/node-feature.ts': type })).toEqual([])
    expect(judged({ ...node, 'src/node/node-feature.ts': type })).toEqual([
      expect.stringMatching(/^src\/node\/node.ts:1: .*; not node\/node-feature.ts$/),
      expect.stringContaining('in a circle'),
    ])
    expect(judged({ 'src/node/node-feature.ts': `import type { Lab } from '../lab/sim/lab.ts'` })).toEqual([
      expect.stringMatching(/; not lab\/sim$/),
    ])
    expect(judged({ 'src/node/features.ts': type })).toEqual([expect.stringMatching(/; not node$/)])
  })

  it('names the files of each circle in order, the shortest way round', () => {
    const to = (...names: string[]): string => names.map(name => `import './${name}.ts'`).join('\n')
    const problems = judged({
      'src/stack/base/a.ts': to('b', 'd'),
      'src/stack/base/b.ts': to('c'),
      'src/stack/base/c.ts': to('d'),
      'src/stack/base/d.ts': to('a', 'x'),
      'src/stack/base/x.ts': to('y'),
      'src/stack/base/y.ts': to('x'),
    })
    expect(problems.map(problem => problem.replaceAll('src/stack/base/', '').split(':')[0])).toEqual([
      'a.ts -> d.ts -> a.ts',
      'x.ts -> y.ts -> x.ts',
    ])
  })
})

describe('scripts/project/check/circles', () => {
  const file = (path: string, specifier: string, isType: boolean) => ({
    path,
    imports: [{ specifier, isType, line: 1 }],
  })
  const exceptions = [{ files: ['a.ts', 'b.ts'] }]

  it('lets types go round among files that are excepted, values never', () => {
    const b = file('b.ts', './a.ts', true)
    expect(findCircles([file('a.ts', './b.ts', true), b], exceptions)).toEqual([])
    expect(findCircles([file('a.ts', './b.ts', false), file('b.ts', './a.ts', false)], exceptions)).toEqual([
      'a.ts -> b.ts -> a.ts: files import each other in a circle',
    ])
  })

  it('wants no exception that nobody needs', () => {
    expect(findCircles([file('a.ts', './b.ts', true), file('b.ts', './c.ts', true)], exceptions)).toEqual([
      'scripts/project/check/circles.mjs: a.ts is in no circle; remove the exception',
      'scripts/project/check/circles.mjs: b.ts is in no circle; remove the exception',
    ])
  })
})
