// @module-tag short
/** A search for the name of an exported type, or an editor's automatic import, must find only one. */
import { expect, it } from 'vitest'
import { filesUnder, readSource } from '../../scripts/project/check/source-text.mjs'
import { ROOT } from './tree.ts'

/** Entry points export two types by each of these names, so renaming either would break programs. */
const RELEASED_TWICE = ['AttachOptions', 'Check', 'CopyPlace', 'Program', 'ServiceContext', 'SocketOptions']
/** The core has each of these, and `src/entry` exports it to programs with the members of the features. */
const WITH_FEATURES = [
  'ControlClient',
  'CreationListener',
  'InprocLab',
  'InprocOptions',
  'LabNode',
  'Network',
  'NetworkFactory',
  'Node',
  'NodeConfig',
  'NodeConfigInput',
  'NodeOptions',
  'NodeStatus',
  'OwnService',
  'OwnServiceContext',
  'ServiceContext',
  'ServicesConfig',
  'Topology',
  'World',
]
const EXPORTED_TYPE = /(?<=^export (?:abstract )?(?:interface|type|class) )\w+/gm

it('no two exported types have the same name, except generated and released ones', () => {
  const names = filesUnder(ROOT, 'src', /(?<!\.test)\.tsx?$/)
    .map(path => readSource(ROOT, path))
    .filter(source => !source.startsWith('// Made from '))
    // Two interfaces of one name in one file are one type.
    .flatMap(source => [...new Set(source.match(EXPORTED_TYPE))])
    .sort()
  expect(names.filter((name, at) => name === names[at - 1])).toEqual(
    [...RELEASED_TWICE, ...WITH_FEATURES].sort(),
  )
})
