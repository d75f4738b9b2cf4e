/** The page of `putnext view`. */
import { effect, untracked } from '@preact/signals'
import { render, type VNode } from 'preact'
import { CodeBar } from './code.tsx'
import { ConnectionList } from './connections/list.tsx'
import { showsConnections } from './connections/state.ts'
import { Header } from './header.tsx'
import { LessonPanel, lessonStep, turnLesson } from './lesson.tsx'
import { LabMap } from './map/map.tsx'
import { Notices } from './notices.tsx'
import { handOverCaptures } from './plumbing/capture.tsx'
import { Plumbing } from './plumbing/plumbing.tsx'
import { isPresenting, lab, now, plumbed } from './state.ts'
import { TimelinePanel } from './timeline/panel.tsx'
import { WhyPanel } from './timeline/why.tsx'

function Page(): VNode {
  return (
    <>
      <Header />
      <CodeBar />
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

/** Where the user was when a save restarted the lab. */
interface SavedViewState {
  readonly plumbed: string | null
  readonly step: number
  readonly presents: boolean
  readonly showsConnections: boolean
}

const kept: SavedViewState | null = history.state
if (kept !== null) {
  plumbed.value = lab.outline.nodes.some(({ name }) => name === kept.plumbed) ? kept.plumbed : null
  turnLesson(kept.step)
  isPresenting.value = kept.presents
  showsConnections.value = kept.showsConnections
}

document.title = `${lab.outline.name} · Putnext`
effect(() => void document.documentElement.classList.toggle('presents', isPresenting.value))
// The lab has another map, or another command serves this port now.
let isReloading = false
effect(() => {
  if (now.value === null || now.value.timelineId === lab.timelineId || isReloading) return
  isReloading = true
  const viewState: SavedViewState = {
    plumbed: plumbed.peek(),
    step: lessonStep.peek(),
    presents: isPresenting.peek(),
    showsConnections: showsConnections.peek(),
  }
  history.replaceState(now.value.code === undefined ? null : viewState, '')
  void untracked(handOverCaptures).then(() => location.reload())
})
addEventListener('keydown', event => {
  const by = { PageDown: 1, PageUp: -1 }[event.key]
  if (by === undefined || event.defaultPrevented || !isPresenting.value || lab.lesson === null) return
  event.preventDefault()
  turnLesson(by)
})
render(<Page />, document.body)
