/** The page of `putnext view`. */
import { effect } from '@preact/signals'
import { render, type VNode } from 'preact'
import { ConnectionList } from './connections/list.tsx'
import { showsConnections } from './connections/state.ts'
import { Header } from './header.tsx'
import { LessonPanel, turnLesson } from './lesson.tsx'
import { LabMap } from './map/map.tsx'
import { Notices } from './notices.tsx'
import { Plumbing } from './plumbing/plumbing.tsx'
import { isPresenting, lab, now, plumbed } from './state.ts'
import { TimelinePanel } from './timeline/panel.tsx'
import { WhyPanel } from './timeline/why.tsx'

function Page(): VNode {
  return (
    <>
      <Header />
      <main class={plumbed.value === null ? '' : 'plumbed'}>
        {lab.lesson !== null && <LessonPanel lesson={lab.lesson} />}
        <div class="stage">{plumbed.value === null ? <LabMap /> : <Plumbing node={plumbed.value} />}</div>
        <TimelinePanel />
        {showsConnections.value ? <ConnectionList /> : <WhyPanel />}
      </main>
      <Notices />
    </>
  )
}

document.title = `${lab.outline.name} · Putnext`
effect(() => void document.documentElement.classList.toggle('presents', isPresenting.value))
// The lab has another map, or another command serves this port now.
effect(() => void (now.value !== null && now.value.timelineId !== lab.timelineId && location.reload()))
addEventListener('keydown', event => {
  const by = { PageDown: 1, PageUp: -1 }[event.key]
  if (by === undefined || event.defaultPrevented || !isPresenting.value || lab.lesson === null) return
  event.preventDefault()
  turnLesson(by)
})
render(<Page />, document.body)
