import { expect, it } from 'vitest'
import { outlineOfNodes, played } from '../../../test/support/timeline-entries.ts'
import { Timeline } from '../timeline/timeline.ts'
import { HealthFollower } from './health-follower.ts'

it('a node is unhealthy while it runs and lacks a program, also after a start that does not help', () => {
  let problem: string | null = null
  const health = new HealthFollower(['n1'], () => problem)
  const timeline = new Timeline(outlineOfNodes(1))
  const step = (now: string | null, fault?: string): string => {
    problem = now
    const faults = fault === undefined ? [] : [played(0, fault)]
    health.observe(faults)
    timeline.add([...faults, ...health.poll(0)])
    return Object.entries(timeline.moment().nodes['n1']!.roles).flat().join(' ')
  }
  expect([step('a'), step('a', 'kill n1'), step('a'), step(null, 'start n1')]).toEqual(['', '', '', ''])
  expect([step('a'), step('a'), step('b'), step('b')]).toEqual([
    '',
    'a unhealthy',
    'a unhealthy',
    'b unhealthy',
  ])
  expect([step('b', 'restart n1'), step('b'), step(null)]).toEqual(['', 'b unhealthy', ''])
})
