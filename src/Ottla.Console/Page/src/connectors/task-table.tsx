import type { JSX } from 'preact';
import { type Column, Table } from '../table';
import { StateBadge } from './state';
import type { Instance } from './types';

/** Without `onRestart`, the user may not restart tasks. */
interface Props { tasks: Instance[]; onRestart?: (task?: number) => void }

export function TaskTable({ tasks, onRestart }: Props): JSX.Element {
  const columns: Column<Instance>[] = [
    { title: 'Task', by: row => row.task, cell: row => row.task },
    { title: 'State', by: row => row.state, cell: row => <StateBadge state={row.state} /> },
    { title: 'Worker', wide: true, by: row => row.worker, cell: row => row.worker },
  ];
  if (onRestart) {
    columns.push({
      title: 'Action',
      right: true,
      cell: ({ task }) => (
        <button class="small" aria-label={`Restart task ${task}`} onClick={() => onRestart(task)}>Restart</button>
      ),
    });
  }
  return (
    <Table<Instance> label="Tasks" rows={tasks} columns={columns} keyOf={row => `${row.task}`}
      empty="The connector has no tasks." />
  );
}
