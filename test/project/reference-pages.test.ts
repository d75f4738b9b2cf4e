// @module-tag short
/** Pages of docs/reference that list what the source has: nothing is missing there, and nothing is invented. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { commentBefore } from '../../scripts/project/build/exported-names.mjs'
import { filesUnder, readSource } from '../../scripts/project/check/source-text.mjs'
import { ERROR_CODES } from '../../src/stack/base/errors.ts'
import * as streams from '../../src/stack/checks/index.ts'
import { type FailureRule, type Hooks, KINDS } from '../../src/stack/checks/kinds.ts'
import { INTERNAL_VARIABLES, VARIABLE_GROUPS } from './environment-variables.ts'
import { ROOT } from './tree.ts'

const page = (name: string): string => readFileSync(join(ROOT, 'docs/reference', name), 'utf8')

const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows].map(cells => `| ${cells.join(' | ')} |\n`).join('')

it('errors.md has every code with its errno, its meaning and a remedy (-u writes the table anew)', async () => {
  const source = readSource(ROOT, 'src/stack/base/errors.ts')
  const rows = Object.entries(ERROR_CODES).map(([code, errno]) => {
    const comment = commentBefore(source, source.indexOf(`  ${code}:`))
    const texts = comment
      .slice(3, -2)
      .replace(/\s*\n\s*\*?\s*/g, ' ')
      .trim()
      .split(' Remedy: ')
    expect(texts, `the doc comment of ${code}: its meaning, "Remedy:" and the remedy`).toHaveLength(2)
    return [`\`${code}\``, errno, ...texts]
  })
  const [before, after] = page('errors.md').split(/^\| Code \| errno .*\n(?:\|.*\n)+/m)
  await expect(before + table(['Code', 'errno', 'Meaning', 'Remedy'], rows) + after).toMatchFileSnapshot(
    join(ROOT, 'docs/reference/errors.md'),
  )
})

it('write-a-module.md has the table of kinds (-u writes it anew)', async () => {
  const failures: Record<FailureRule, string> = {
    'follows-on-fault': 'Its stream [stops](#when-a-module-fails).',
    'resets-connection': 'The connection is reset.',
    'takes-link-down': 'Its link goes down.',
    'drops-packets': 'Its link drops every packet.',
    'falls-back': 'The connection goes on with CUBIC.',
    stops: 'It stops. With `sockets`, only that datagram is dropped.',
  }
  const listed = (hooks: Hooks): string =>
    Object.entries(hooks)
      .map(([name, { required }]) => (required ? `**\`${name}\`**` : `\`${name}\``))
      .join(', ')
  const rows = Object.values(KINDS).map(kind => {
    const { noun, hooks, driverHooks, handlers, socketHandlers, refusesAsync, failure } = kind
    const having = (rule: string): string[] =>
      Object.entries({ ...hooks, ...driverHooks }).flatMap(([name, { promise }]) =>
        promise === rule ? name : [],
      )
    const isAll = refusesAsync || having('fails').length === Object.keys(hooks).length
    const names = (rule: string): string =>
      having(rule)
        .map(name => `\`${name}\``)
        .join(', ')
    const strict = Object.entries({ ...handlers, ...socketHandlers }).flatMap(([name, { promise }]) =>
      promise === 'fails' ? `\`${name}\`` : [],
    )
    const ofHandlers = `A handler gets a warning${strict.length > 0 ? `, but ${strict.join(' and ')} fail` : ''}.`
    const promises = [
      isAll ? 'Refused.' : names('fails') && `Refused for ${names('fails')}.`,
      names('holds') && `Correct for ${names('holds')} after \`packet.hold()\`.`,
      !isAll ? 'Gets a warning.' : handlers && ofHandlers,
    ].filter(Boolean)
    const all = [
      listed(hooks),
      driverHooks && `With \`driver: true\`: ${listed(driverHooks)}`,
      handlers && `Handlers: ${listed(handlers)}`,
      socketHandlers && `With \`sockets\`: ${listed(socketHandlers)}`,
    ]
    return [
      noun,
      all.filter(Boolean).join('. '),
      promises.join(' ').replace('. Gets a', '. Otherwise a'),
      failures[failure],
    ]
  })
  const [before, after] = page('../guides/write-a-module.md').split(/^\| kind \| hooks .*\n(?:\|.*\n)+/m)
  await expect(before + table(['kind', 'hooks', '`async`', 'if it fails'], rows) + after).toMatchFileSnapshot(
    join(ROOT, 'docs/guides/write-a-module.md'),
  )
})

describe('environment.md', () => {
  it('is made from the table of variables (-u writes it anew)', async () => {
    const sections = VARIABLE_GROUPS.map(({ heading, text, variables }) => {
      const rows = Object.entries(variables).map(([name, meaning]) => [`\`${name}\``, meaning])
      return `## ${heading}\n\n${text}\n\n${table(['Variable', 'Meaning'], rows)}`
    })
    const head =
      '# Environment variables\n\nAny other variable that begins with `PUTNEXT_` is private to Putnext. ' +
      'This page is generated from a table, which a test compares with the source.\n'
    await expect([head, ...sections].join('\n')).toMatchFileSnapshot(
      join(ROOT, 'docs/reference/environment.md'),
    )
  })

  it('that table has each variable of the source, and no other', () => {
    const paths = [
      ...filesUnder(ROOT, 'src', /(?<!\.test)\.ts$/),
      ...filesUnder(ROOT, 'native-shims', /\.[ch]$/),
    ]
    const source = paths.map(path => readSource(ROOT, path)).join('\n')
    // Codes of warnings, constants and the guards of C headers look like variables.
    const others = source.match(/(?<=code: '|const |#ifndef )PUTNEXT_\w+/g) ?? ([] as string[])
    const used = new Set(source.match(/\bPUTNEXT_\w*[A-Z]\b/g)?.filter(name => !others.includes(name)))
    const listed = [
      ...VARIABLE_GROUPS.flatMap(({ variables }) => Object.keys(variables)),
      ...INTERNAL_VARIABLES,
    ]
    expect(listed.filter(name => name.startsWith('PUTNEXT_')).sort()).toEqual([...used].sort())
    expect(listed.filter(name => !source.includes(name))).toEqual([])
  })
})

describe('modules.md and its API page', () => {
  const text = page('modules.md')
  const api = page('api/streams.md')

  it('names only calls and types of messages that putnext/streams exports', () => {
    const calls = [...text.matchAll(/(?<![.\w])([a-z]\w+)\((?:q|mp|arena)\b/gi)].map(([, name]) => name!)
    // The table of calls has names without arguments.
    const table = text.split('\n| To | Call')[1]!.split('\n\n')[0]!
    calls.push(...[...table.matchAll(/`(\w+)`/g)].map(([, name]) => name!))
    const types = text.match(/\bM_[A-Z]+\b/g)!
    const own = ['open', 'close', 'configure', 'service', 'timer', 'writePut', 'writeService']
    expect([...calls, ...types].filter(name => !(name in streams || own.includes(name)))).toEqual([])
    expect(new Set(calls).size).toBeGreaterThan(40)
  })

  it('has what a packet and a link may say of themselves', () => {
    const constants = Object.keys(streams).filter(name => /^(OFFLOAD|LINK)_/.test(name))
    expect(constants.filter(name => !new RegExp(`^- \`${name}[ \`].*: \\S`, 'm').test(api))).toEqual([])
    expect(constants.length).toBeGreaterThan(9)
  })

  it('has every call that putnext/streams exports', () => {
    const calls = Object.entries(streams).filter(
      ([name, value]) => typeof value === 'function' && /^[a-z]/.test(name),
    )
    const missing = calls.filter(([name]) => !api.includes(`\`${name}\``))
    expect(missing.map(([name]) => name)).toEqual([])
  })
})
