// @module-tag short
/** What RFC 9293 asks of programs: those of this package keep to it. */
import { describe, expect, it } from 'vitest'
import { filesUnder, readSource } from '../../scripts/project/check/source-text.mjs'

/** Where programs are. */
const PROGRAMS = ['src/node', 'src/lab', 'src/tools', 'src/features']
/** The script door does what its script says. */
const SCRIPTS = 'src/lab/sim/'

function filesThatSay(what: RegExp): string[] {
  return PROGRAMS.flatMap(folder => filesUnder('.', folder, /(?<!\.test)\.ts$/)).filter(
    path => !path.startsWith(SCRIPTS) && what.test(readSource('.', path)),
  )
}

describe('the programs of this package', () => {
  it('are looked at', () => {
    expect(filesThatSay(/TcpConnection/).length).toBeGreaterThan(0)
  })

  it('SHLD-13: none sends urgent data', () => {
    expect(filesThatSay(/writeUrgent|URGENT_REQ/)).toEqual([])
  })

  it('SHLD-23: none changes the differentiated services field of a connection', () => {
    expect(filesThatSay(/\.set\(\{[^}]*trafficClass/)).toEqual([])
  })
})
