-- Quicksort with the median of three (Sedgewick, "Implementing Quicksort programs", 1978). Which of two equal elements comes first is as in Lua 5.1.
local list, length, order, invalid = ...

-- list and before are parameters, because upvalues take longer to load.
local function sort(list, before, low, high)
	while low < high do
		if before(list[high], list[low]) then
			list[low], list[high] = list[high], list[low]
		end
		if high - low == 1 then return end
		local middle = (low + high - (low + high) % 2) / 2
		if before(list[middle], list[low]) then
			list[middle], list[low] = list[low], list[middle]
		elseif before(list[high], list[middle]) then
			list[middle], list[high] = list[high], list[middle]
		end
		if high - low == 2 then return end
		local pivot = list[middle]
		list[middle], list[high - 1] = list[high - 1], pivot
		local left, right = low, high - 1
		while true do
			repeat
				left = left + 1
			until not before(list[left], pivot) or left > high and invalid()
			repeat
				right = right - 1
			until not before(pivot, list[right]) or right < low and invalid()
			if right < left then break end
			list[left], list[right] = list[right], list[left]
		end
		list[high - 1], list[left] = list[left], list[high - 1]
		if left - low < high - left then
			sort(list, before, low, left - 1)
			low = left + 1
		else
			sort(list, before, left + 1, high)
			high = left - 1
		end
	end
end

sort(list, order or function(a, b) return a < b end, 1, length)
