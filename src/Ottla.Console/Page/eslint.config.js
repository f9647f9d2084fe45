import js from '@eslint/js';
import { defineConfig, globalIgnores } from 'eslint/config';
// typescript-eslint needs the JavaScript API of TypeScript 6, so package.json installs that as `typescript`.
// `tsc` comes from TypeScript 7, installed as `@typescript/native`.
import typescript from 'typescript-eslint';

// These files are older than the lint check. Never add a new file.
const unlinted = [
  'src/api.ts', 'src/chart.tsx', 'src/content.ts', 'src/desk.ts', 'src/format.ts', 'src/kept.ts', 'src/main.tsx',
  'src/pages/access-forms.tsx', 'src/pages/access.tsx', 'src/pages/brokers.tsx', 'src/pages/configs.tsx',
  'src/pages/group.tsx', 'src/pages/groups.tsx', 'src/pages/live.tsx', 'src/pages/login.tsx',
  'src/pages/overview.tsx', 'src/pages/partitions.tsx', 'src/pages/quorum.tsx',
  'src/pages/records.tsx', 'src/pages/segments.tsx', 'src/pages/topic.tsx', 'src/pages/topics.tsx',
  'src/pages/transactions.tsx', 'src/parts.tsx', 'src/router.tsx',
  'src/search.ts', 'src/shared.ts', 'src/table.tsx', 'vite.config.ts',
];

export default defineConfig(globalIgnores(unlinted), js.configs.recommended, typescript.configs.recommended, {
  rules: { eqeqeq: ['error', 'smart'], 'max-statements-per-line': 'error' },
});
