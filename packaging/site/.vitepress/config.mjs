// The documentation as a static site: `npm ci && npm run build` in packaging/site fills artifacts/site. It asks nobody else for anything, and a link that leads nowhere stops the build.
import { readFileSync } from 'node:fs'
import { posix } from 'node:path'
import { defineConfig } from 'vitepress'

const read = (path) => readFileSync(new URL(`../pages/${path}`, import.meta.url), 'utf8')

function linksIn(text, pattern, folder) {
  return [...text.matchAll(pattern)].map(([, title, path]) => ({
    text: title[0].toUpperCase() + title.slice(1),
    link: posix.join(folder, path),
  }))
}

// Links must also work in the repository, so a heading gets the anchor that GitHub gives it.
function anchorOf(heading) {
  const withoutPunctuation = heading.replace(/[^\p{L}\p{N}_ -]/gu, '')
  return withoutPunctuation.toLowerCase().replaceAll(' ', '-')
}

// The sidebar has the groups of the documentation's index, and the internals that the architecture page lists.
const guides = read('docs/README.md').split('\n## ').slice(1).map((section) => ({
  text: section.split('\n')[0],
  items: linksIn(section, /[|,] \[(.+?)\]\((.+?)\.md\)/g, '/docs'),
}))
const internals = linksIn(read('ARCHITECTURE.md'), /\[([^\]]+)\]\((docs\/internals\/[\w-]+)\.md\)/g, '/')

export default defineConfig({
  title: 'Ottla',
  description: 'A Kafka-compatible broker in one .NET program',
  srcDir: 'pages',
  outDir: '../../artifacts/site',
  cleanUrls: false,
  rewrites: { 'README.md': 'index.md', 'docs/README.md': 'docs/index.md' },
  markdown: {
    anchor: { slugify: anchorOf },
    languageAlias: { console: 'shellsession' },
    // a folder's page is README.md in a repository and index on a site
    config: (markdown) => {
      const normalize = markdown.normalizeLink
      markdown.normalizeLink = (link) => normalize(/^https?:/.test(link) ? link : link.replace(/README\.md/, 'index.md'))
    },
  },
  themeConfig: {
    search: { provider: 'local' },
    nav: [
      { text: 'Quick start', link: '/docs/install' },
      { text: 'Errors', link: '/docs/reference/errors' },
      { text: 'Reference', link: '/docs/reference/commands' },
    ],
    sidebar: [...guides, { text: 'Internals', collapsed: true, items: internals }],
    footer: { message: 'Apache License 2.0', copyright: 'Ottla contributors' },
  },
})
