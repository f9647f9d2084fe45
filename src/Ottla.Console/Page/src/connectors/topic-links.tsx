import type { JSX } from 'preact';
import { Link, topicPath } from '../router';

export function TopicLinks({ topics }: { topics: string[] }): JSX.Element {
  if (topics.length === 0) return <>–</>;
  return <>{topics.map(topic => <Link key={topic} class="several" to={topicPath(topic)}>{topic}</Link>)}</>;
}
