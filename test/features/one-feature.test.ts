/** A feature adds a key, a check and a service to a node, and the core needs no other feature. */

import { spawnSync } from 'node:child_process'
import { existsSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import * as v from 'valibot'
import { expect, it } from 'vitest'
import { FEATURES } from '../../src/entry/features.ts'
import { withKeys } from '../../src/node/config/schema.ts'
import { declaredServices } from '../../src/node/config/services.ts'
import { nodeHooks } from '../../src/node/node-feature.ts'

const PROGRAM = fileURLToPath(new URL('../support/one-feature.ts', import.meta.url))

/** In a process of its own, because this one has all features. */
function runNode(keys: object) {
  const file = JSON.stringify({ version: 1, name: 'n1', arena: { size: '1MiB' }, ...keys })
  return spawnSync(process.execPath, [PROGRAM, file], { encoding: 'utf8' })
}

it("a feature's key and service take their places among those of the core", () => {
  const { stdout, stderr, status } = runNode({ greeting: {}, services: ['greeter'] })
  expect(status, stderr).toBe(0)
  const { config, services, counters, log } = JSON.parse(stdout)
  expect(config.greeting).toEqual({ times: 1 })
  expect(Object.keys(config).join(' ')).toContain('forwarding greeting services')
  expect(Object.keys(services).join(' ')).toBe('echo discard chargen files iperf greeter metrics own app')
  expect(services.greeter).toEqual({ word: '(secret)' })
  expect(counters.greeting).toEqual({ steps: 2 })
  expect(log).toEqual(['prepared', 'hello from n1', 'closing', 'closed'])
})

it("a feature's check refuses a file", () => {
  expect(runNode({ kind: 'switch', greeting: {} }).stderr).toContain('greeting: a switch greets nobody')
})

it("a default of a feature's key is refused, since it would be ignored", () => {
  const keys = { motd: v.pipe(v.optional(v.string(), 'Welcome'), v.description('Message of the day')) }
  expect(() => withKeys({}, [{ keys }])).toThrow('the key motd of a feature may have no default')
})

it('the keys and services of features that were not given are unknown', () => {
  const { stderr } = runNode({ cluster: {}, services: ['names'] })
  expect(stderr).toContain('unknown key "cluster"')
  expect(stderr).toContain('no service is called "names"')
})

it('no two features have a key or a service of the same name, or both secure a node', () => {
  const keys = nodeHooks(FEATURES).flatMap(({ keys = {} }) => Object.keys(keys))
  const services = declaredServices(FEATURES).map(([name]) => name)
  expect(keys).toEqual([...new Set(keys)])
  expect(services).toEqual([...new Set(services)])
  expect(nodeHooks(FEATURES).filter(({ security }) => security !== undefined).length).toBeLessThan(2)
})

it('the example of "Add a feature" names files that exist', () => {
  const manual = readFileSync(new URL('../../docs/internals/recipes.md', import.meta.url), 'utf8')
  const paths = [...manual.matchAll(/'(?:\.\.\/){2,3}(\S+\.ts)'/g)].map(([, path]) => path)
  expect(paths).toContain('node/services/declaration.ts')
  expect(paths.filter(path => !existsSync(new URL(`../../src/${path}`, import.meta.url)))).toEqual([])
})
