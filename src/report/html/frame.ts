import { sha256 } from '../../common/sha256.js'
import type { PageAdvice } from '../report.js'
import { type Content, Markup, markup } from './markup.js'
import { STYLE } from './style.js'

// What the report of a rotation and the page of a check have in common.

const POLICY = `default-src 'none'; style-src 'sha256-${sha256(STYLE).toString('base64')}'; base-uri 'none'; form-action 'none'`

/**
 * One file that loads nothing and runs no script.
 * @param command makes the page. Only that command replaces the file later.
 */
export const renderPage = (command: 'check' | 'report', title: string, content: Content): string =>
  markup`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="generator" content="lockstep ${command}">
<meta http-equiv="Content-Security-Policy" content="${POLICY}">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>${title}</title>
<style>${new Markup(STYLE)}</style>
</head>
<body>
<main>
${content}
</main>
</body>
</html>
`.text

/** Each has its own shape, so that color isn't needed to tell them apart. */
const SIGNS = {
  good: markup`<circle cx="16" cy="16" r="15" class="fill"/><path d="M9 16.6l4.8 4.8L23.4 11" class="cut"/>`,
  'rolled-back': markup`<circle cx="16" cy="16" r="15" class="fill"/><path d="M24 16H9m6-6l-6 6 6 6" class="cut"/>`,
  issues: markup`<path d="M16 2L31 29H1z" class="fill"/><path d="M16 11v9m0 3.6v.4" class="cut"/>`,
  open: markup`<rect x="1" y="1" width="30" height="30" rx="5" class="fill"/><path d="M11.5 9.5v13m9-13v13" class="cut"/>`,
  bad: markup`<rect x="1" y="1" width="30" height="30" rx="5" class="fill"/><path d="M10 10l12 12m0-12L10 22" class="cut"/>`,
  cold: markup`<circle cx="16" cy="16" r="14" class="line"/><path d="M10 16h12" class="line"/>`,
  unsure: markup`<circle cx="16" cy="16" r="14" class="line"/><path d="M11.5 12.5a4.5 4.5 0 116 4.2c-1 .4-1.5 1.1-1.5 2.1m0 4.6v.2" class="line"/>`,
} as const

/** The name of a sign, which is also the class that gives it its color. */
export type Sign = keyof typeof SIGNS

/** A sign for the eye. The words next to it must say the same. */
export const sign = (name: Sign): Markup =>
  markup`<svg class="sign ${name}" viewBox="0 0 32 32" aria-hidden="true">${SIGNS[name]}</svg>`

/** Sentences with their commands. Commands with the same sentence share it. */
export const adviceList = (steps: readonly PageAdvice[]): Content =>
  steps.map(({ text, command }, index) => {
    if (command === null) return markup`<p>${text}</p>`
    const isRepeated = text === steps[index - 1]?.text
    return markup`${!isRepeated && markup`<p>${text}:</p>`}<pre><code>${command}</code></pre>`
  })
