// The documentation as a static site: `npm ci && npm run build` in packaging/site fills artifacts/site. It asks nobody else for anything, and a link that leads nowhere stops the build.
import { defineConfig } from 'vitepress'

const course = ['1-messages', '2-groups', '3-replicas', '4-retention', '5-guarantees', '6-queues']
const internals = [
  'runtime', 'network', 'storage', 'replication', 'quorum', 'failure-detection', 'coordinators', 'share-groups',
  'tiered-storage', 'mirroring', 'backup', 'security', 'isolation', 'console', 'testing', 'benchmarks',
]

export default defineConfig({
  title: 'Ottla',
  description: 'A Kafka-compatible broker in one .NET program',
  srcDir: 'pages',
  outDir: '../../artifacts/site',
  cleanUrls: false,
  rewrites: { 'README.md': 'index.md', 'docs/README.md': 'docs/index.md' },
  markdown: {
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
      { text: 'Quick start', link: '/docs/quick-start' },
      { text: 'Errors', link: '/docs/errors' },
      { text: 'Reference', link: '/docs/reference/commands' },
    ],
    sidebar: [
      {
        text: 'Getting started',
        items: [
          { text: 'Overview', link: '/' },
          { text: 'Quick start', link: '/docs/quick-start' },
          { text: 'Installing', link: '/docs/install' },
          { text: 'Containers', link: '/docs/containers' },
          { text: 'Connecting a client', link: '/docs/connecting' },
          { text: 'Migrating from Apache Kafka', link: '/docs/coming-from-kafka' },
          { text: 'Compatibility and limits', link: '/docs/compatibility' },
          { text: 'Changelog', link: '/CHANGELOG' },
        ],
      },
      { text: 'Course', items: course.map((page) => ({ text: page.replace(/^(\d)-(.)/, (_, number, letter) => `${number}. ${letter.toUpperCase()}`), link: `/docs/course/${page}` })) },
      {
        text: 'Using Ottla',
        items: [
          { text: 'The console', link: '/docs/console' },
          { text: 'Messages in the console', link: '/docs/console-messages' },
          { text: 'Share groups and streams groups', link: '/docs/queues' },
          { text: 'Schema registry', link: '/docs/schema-registry' },
          { text: 'Tiered storage', link: '/docs/tiered-storage' },
          { text: 'Adding and removing brokers', link: '/docs/balancing' },
          { text: 'Slow and frozen brokers', link: '/docs/sick-brokers' },
          { text: 'Extra tools', link: '/docs/tools' },
          { text: 'Input files', link: '/docs/input-files' },
          { text: 'Kafka in a .NET test', link: '/docs/testing' },
          { text: 'The .NET client', link: '/docs/client' },
          { text: 'Serializers for .NET', link: '/docs/client-serializers' },
          { text: 'Coming from Confluent.Kafka', link: '/docs/client-migration' },
          { text: 'Hosting and Aspire', link: '/docs/hosting' },
          { text: 'The low-level client', link: '/docs/client-low-level' },
          { text: 'Questions and answers', link: '/docs/questions' },
        ],
      },
      {
        text: 'Running a cluster',
        items: [
          { text: 'A three-node cluster', link: '/docs/cluster' },
          { text: 'Security', link: '/docs/security' },
          { text: 'Audit log', link: '/docs/audit' },
          { text: 'Kubernetes', link: '/docs/kubernetes' },
          { text: 'Operations', link: '/docs/operation' },
          { text: 'Backup and restore', link: '/docs/backup' },
          { text: 'Mirroring', link: '/docs/mirroring' },
          { text: 'Monitoring', link: '/docs/monitoring' },
          { text: 'Limits', link: '/docs/limits' },
          { text: 'Durability', link: '/docs/durability' },
          { text: 'Performance', link: '/docs/performance' },
          { text: 'Measuring a cluster', link: '/docs/bench' },
          { text: 'Troubleshooting', link: '/docs/troubleshooting' },
        ],
      },
      {
        text: 'Reference',
        items: [
          { text: 'Commands', link: '/docs/reference/commands' },
          { text: 'Configs', link: '/docs/reference/configs' },
          { text: 'Metrics', link: '/docs/reference/metrics' },
          { text: 'API versions', link: '/docs/reference/apis' },
          { text: 'Error codes', link: '/docs/errors' },
          { text: 'Architecture', link: '/ARCHITECTURE' },
        ],
      },
      { text: 'Internals', collapsed: true, items: internals.map((page) => ({ text: page.replace('-', ' ').replace(/^./, (letter) => letter.toUpperCase()), link: `/docs/internals/${page}` })) },
    ],
    footer: { message: 'Apache License 2.0', copyright: 'Ottla contributors' },
  },
})
